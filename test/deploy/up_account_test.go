package deploy

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/underlay/underlay/test/testkit"
)

const accountID = "123456789012"

// answers has responses by action. An action on a stack may be followed by the stack's name.
type answers map[string]string

// Besides a body, an answer may be "!" with the code of an error, or one of these.
const (
	denied      = "!AccessDenied"
	hangs       = "hangs"
	interrupted = "interrupted" // the request takes effect, and the user presses Ctrl-C
	rollsBack   = "rolls back"  // the stack gets no resources
)

// usualAnswers has the results of the checks in an account that passes them. The emulator lacks
// most of these actions, and is slow at the others. The shapes are those of botocore's models.
func usualAnswers() answers {
	return answers{
		"DescribeInstanceTypeOfferings":       offerings("f", "-atl-1a", "d", "b", "c"),
		"GetServiceQuota":                     `{"Quota": {"Value": 8.0}}`,
		"GetAccountPlanState":                 `{"accountPlanType": "PAID"}`,
		"GetRole":                             "<r><GetRoleResult><Role/></GetRoleResult></r>",
		"GetEbsDefaultKmsKeyId":               "<r><kmsKeyId>alias/aws/ebs</kmsKeyId></r>",
		"DescribeVpcBlockPublicAccessOptions": blockMode("off"),
	}
}

func offerings(zones ...string) string {
	body := "<r><instanceTypeOfferingSet>"
	for _, zone := range zones {
		body += "<item><location>" + region + zone + "</location></item>"
	}
	return body + "</instanceTypeOfferingSet></r>"
}

func blockMode(mode string) string {
	return "<r><vpcBlockPublicAccessOptions><internetGatewayBlockMode>" + mode +
		"</internetGatewayBlockMode></vpcBlockPublicAccessOptions></r>"
}

// account is a proxy for the emulator. It adds failures, stacks that take time, and the owners of
// buckets, and records the requests that change something.
type account struct {
	emulator emulator
	endpoint string
	next     http.Handler

	mu       sync.Mutex
	answers  answers
	statuses map[string][]string // the coming ones, by stack; the last one stays
	foreign  string              // a bucket of another account, which is open to everybody
	changes  []string
	group    int // the processes that Ctrl-C reaches
}

// newAccount empties the emulator.
func newAccount(t *testing.T, emulatorURL string) *account {
	t.Helper()
	target, err := url.Parse(emulatorURL)
	testkit.Must(t, err)
	a := &account{emulator: emulator{t, emulatorURL}, statuses: make(map[string][]string),
		next: httputil.NewSingleHostReverseProxy(target)}
	a.emulator.send("moto", "", "", "/moto-api/reset", "")
	server := httptest.NewServer(a)
	t.Cleanup(server.Close)
	a.endpoint = server.URL
	return a
}

func (a *account) locked(f func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	f()
}

// actionOf names the action of a request in any protocol.
func actionOf(r *http.Request, form url.Values) string {
	_, target, _ := strings.Cut(r.Header.Get("X-Amz-Target"), ".")
	object := "Bucket"
	if strings.Count(r.URL.Path, "/") > 1 {
		object = "Object"
	}
	return cmp.Or(target, form.Get("Action"), r.Method[:1]+strings.ToLower(r.Method[1:])+object)
}

func (a *account) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a.mu.Lock()
	defer a.mu.Unlock()
	body, _ := io.ReadAll(r.Body)           // the emulator refuses a part of a request
	form, _ := url.ParseQuery(string(body)) // other protocols have no form
	action, stack := actionOf(r, form), form.Get("StackName")
	if parts := strings.Split(stack, "/"); len(parts) == 3 { // an ID
		stack = parts[1]
	}
	call := strings.TrimSpace(action + " " + stack)
	answer := cmp.Or(a.answers[call], usualAnswers()[action])
	if a.foreign != "" && strings.HasPrefix(r.URL.Path+"/", "/"+a.foreign+"/") &&
		(r.Header.Get("X-Amz-Expected-Bucket-Owner") == accountID ||
			action == "PutBucket" && r.URL.RawQuery == "") {
		answer = cmp.Or(answer, denied)
	}
	switch {
	case answer == hangs:
		<-r.Context().Done()
		return
	case strings.HasPrefix(answer, "!"):
		refuse(w, r, answer[1:])
		return
	case strings.ContainsAny(answer, "<{"):
		fmt.Fprint(w, answer)
		return
	case action == "CreateStack":
		body = a.beginCreation(form, answer == rollsBack)
	case action == "UpdateStack":
		a.statuses[stack] = []string{"UPDATE_COMPLETE"}
	case action == "DeleteStack":
		a.statuses[stack] = []string{"DELETE_IN_PROGRESS", "DELETE_COMPLETE"}
	}
	if !regexp.MustCompile(`^(Describe|Get|Head|List)`).MatchString(action) {
		a.changes = append(a.changes, call)
	}
	r.Header.Del("Expect")
	r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	res := httptest.NewRecorder()
	a.next.ServeHTTP(res, r)
	if action == "DescribeStacks" {
		a.showStatus(stack, res)
	}
	if answer == interrupted {
		_ = syscall.Kill(-a.group, syscall.SIGINT) // the test fails if the script goes on
	}
	maps.Copy(w.Header(), res.Header())
	w.WriteHeader(res.Code)
	fmt.Fprint(w, res.Body)
}

// refuse sends an error in the protocol of the request.
func refuse(w http.ResponseWriter, r *http.Request, code string) {
	body := "<Error><Code>" + code + "</Code><Message>refused</Message></Error>"
	switch {
	case r.Header.Get("X-Amz-Target") != "":
		body = `{"__type": "` + code + `", "message": "refused"}`
	case strings.Contains(r.Header.Get("Authorization"), "/ec2/"):
		body = "<Response><Errors>" + body + "</Errors></Response>"
	case r.Method == http.MethodPost:
		body = "<ErrorResponse>" + body + "</ErrorResponse>"
	}
	http.Error(w, body, http.StatusForbidden)
}

// beginCreation sets the coming statuses of a new stack, and returns the request for the emulator.
// It adds the defaults of lists, because the emulator does not split them.
func (a *account) beginCreation(form url.Values, fails bool) []byte {
	stack := form.Get("StackName")
	a.statuses[stack] = []string{"CREATE_IN_PROGRESS", "CREATE_COMPLETE"}
	if fails {
		a.statuses[stack] = []string{"CREATE_IN_PROGRESS", "ROLLBACK_IN_PROGRESS", "ROLLBACK_COMPLETE"}
		head, _, _ := strings.Cut(form.Get("TemplateBody"), "\nConditions:")
		form.Set("TemplateBody", head+"\nResources: {}\n")
	}
	var given []string
	key := func() string { return fmt.Sprintf("Parameters.member.%d.Parameter", len(given)+1) }
	for form.Has(key() + "Key") {
		given = append(given, form.Get(key()+"Key"))
	}
	lists := regexp.MustCompile(`(\w+):[\s{]+Type: CommaDelimitedList[\s,]+Default: "?([^\s"]+)`)
	for _, list := range lists.FindAllStringSubmatch(form.Get("TemplateBody"), -1) {
		if !slices.Contains(given, list[1]) {
			form.Set(key()+"Key", list[1])
			form.Set(key()+"Value", list[2])
			given = append(given, list[1])
		}
	}
	return []byte(form.Encode())
}

// showStatus puts the next status of a stack into its description.
func (a *account) showStatus(stack string, res *httptest.ResponseRecorder) {
	coming := a.statuses[stack]
	if len(coming) == 0 {
		return
	}
	a.statuses[stack] = coming[min(1, len(coming)-1):]
	res.Header().Del("Content-Length")
	// The emulator prints lists in the syntax of Python.
	body := strings.NewReplacer("['", "", "', '", ",", "']", "").Replace(res.Body.String())
	if coming[0] == "DELETE_IN_PROGRESS" { // the emulator has finished
		res.Code, body = http.StatusOK, "<r><DescribeStacksResult><Stacks><member><StackStatus>"+
			"</StackStatus></member></Stacks></DescribeStacksResult></r>"
	}
	res.Body = bytes.NewBufferString(regexp.MustCompile(`<StackStatus>\w*`).ReplaceAllString(body,
		"<StackStatus>"+coming[0]))
}
