package boottest

import (
	"crypto/sha256"
	"encoding/hex"
	"path/filepath"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/underlay/underlay/test/testkit"
)

// readResource decodes the properties of a resource in the template.
func readResource(t *testing.T, name string, properties any) {
	t.Helper()
	raw := testkit.ReadFile(t, filepath.Join(root, "deploy/aws/cluster.yaml"))
	var template struct {
		Resources map[string]struct {
			Properties yaml.Node `yaml:"Properties"`
		} `yaml:"Resources"`
	}
	if err := yaml.Unmarshal(raw, &template); err != nil {
		t.Fatal(err)
	}
	resource := template.Resources[name]
	if err := resource.Properties.Decode(properties); err != nil {
		t.Fatal(err)
	}
}

// rawUserData returns the template's user data with its variables, and the texts of the optional
// ones. Each has its condition and its two values.
func rawUserData(t *testing.T) (text string, optional map[string][3]string) {
	t.Helper()
	var machine struct {
		Data struct {
			UserData struct {
				Join [2]yaml.Node `yaml:"Fn::Base64"` // a separator and the two parts
			} `yaml:"UserData"`
		} `yaml:"LaunchTemplateData"`
	}
	readResource(t, "Machine", &machine)
	parts := machine.Data.UserData.Join[1].Content
	sub := parts[1].Content // the text and its variables
	if err := sub[1].Decode(&optional); err != nil {
		t.Fatal(err)
	}
	return parts[0].Value + sub[0].Value, optional
}

// userData returns the template's user data for a stack. url and sum are those of the package.
func userData(t *testing.T, stack, url, sum, copies, settings, adminToken string) string {
	t.Helper()
	text, optional := rawUserData(t)
	holds := map[string]bool{"HasCopies": copies != everyPeer, "HasSettings": settings != "",
		"NoAdminToken": adminToken == noToken}
	for name, choice := range optional {
		value := choice[2]
		if holds[choice[0]] {
			value = choice[1]
		}
		text = strings.Replace(text, "${"+name+"}", value, 1)
	}
	region := "AWS_REGION='${AWS::Region}'\n"
	if !strings.HasPrefix(text, "#cloud-config\n") || !strings.Contains(text, region) {
		t.Fatalf("got user data\n%s\nwant a cloud-config with the region", text)
	}
	before, _, _ := strings.Cut(text, region)
	indent := before[strings.LastIndex(before, "\n")+1:]
	text = strings.Replace(text, region, region+indent+"AWS_ENDPOINT_URL='http://"+regionAddr+"'\n", 1)
	text = strings.NewReplacer(
		"${AWS::StackName}", stack, "${AWS::Region}", regionName, "${PackageUrl}", url,
		"${PackageSha256}", sum,
		"${SecretParameter}", secretName, "${AdminTokenParameter}", adminToken,
		"${MetricsTokenParameter}", "",
		"${Backups}", "backups", "${SettingsVersion}", settings, "${Copies}", copies,
		"${PeersGroup.GroupId}", "1",
		"${Renewal}", "", "${GatewayName}", "gateway.test", "${GatewayKind}", "subdomain",
		"https://$1.$AWS_REGION.${AWS::URLSuffix}", "http://"+regionAddr,
	).Replace(text)
	const variable = "${ADMIN_TOKEN_PARAMETER" // of the shell, and split between the two parts
	if strings.Count(text, "${") != strings.Count(text, "${!")+strings.Count(text, variable) {
		t.Fatalf("got user data with unknown parameters\n%s", text)
	}
	return strings.ReplaceAll(text, "${!", "${")
}

// sumOf returns the SHA-256 of a file.
func sumOf(t *testing.T, file string) string {
	t.Helper()
	raw := testkit.ReadFile(t, file)
	sum := sha256.Sum256(raw)
	return hex.EncodeToString(sum[:])
}
