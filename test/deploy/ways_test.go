package deploy

import (
	"bytes"
	"maps"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v3"

	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/cmd/underlay/setup"
	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

// This file derives a peer's settings from the real files of each way to start it.

func loadSettings(t *testing.T, file string, env map[string]string) config.Config {
	t.Helper()
	all := map[string]string{"HOME": t.TempDir()}
	maps.Copy(all, env)
	conf, err := config.Load(config.LoadOptions{File: file,
		Getenv: func(name string) (string, bool) { return all[name], all[name] != "" }})
	testkit.Must(t, err)
	return conf
}

func byDaemon(t *testing.T) config.Config { return loadSettings(t, "", nil) }

func byDev(t *testing.T) config.Config {
	dir := itest.Start(t, "--peers", "1").Dir
	return loadSettings(t, filepath.Join(dir, "peer1/underlay.yaml"), nil)
}

// installed returns a machine after the first installation of the package, with its own data.
func installed(t *testing.T) machine {
	m := newMachine(t)
	m.install("configure")
	m.write(settingsFile,
		strings.Replace(m.read(settingsFile), "/var/lib/underlay", filepath.Join(m.dir, "data"), 1))
	return m
}

func byPackage(t *testing.T) config.Config { return installed(t).settings() }

// setUp runs init or join, and returns the output.
func (m machine) setUp(stdin string, args ...string) string {
	var out, notes bytes.Buffer
	env := map[string]string{"HOME": m.dir}
	root := &cobra.Command{Use: cli.Name, SilenceErrors: true, SilenceUsage: true}
	root.SetArgs(append(args, "--config", filepath.Join(m.dir, settingsFile)))
	cli.Complete(root, cli.Environment{Stdin: strings.NewReader(stdin), Stdout: &out, Stderr: &notes,
		Lookup: func(name string) (string, bool) { return env[name], env[name] != "" },
	}, cli.Feature{AddCommands: func(root *cobra.Command, g *cli.Globals) {
		root.AddCommand(setup.InitCommand(g), setup.JoinCommand(g))
	}})
	err := root.ExecuteContext(m.t.Context())
	if err != nil && strings.Contains(err.Error(), "another program listens") {
		m.t.Skip("the default ports are not free: ", err)
	}
	if err != nil {
		m.t.Fatalf("%q: %v\n%s", args, err, &notes)
	}
	return out.String()
}

// founder returns the first of two hosts after init, and the ticket.
func founder(t *testing.T) (machine, string) {
	m, own := installed(t), testkit.FreeAddr(t)
	return m, m.setUp("", "init", "--public-network=false", "--cluster-announce", own,
		"--peers", own+","+testkit.FreeAddr(t))
}

func byInit(t *testing.T) config.Config {
	m, _ := founder(t)
	return m.settings()
}

func byJoin(t *testing.T) config.Config {
	_, ticket := founder(t)
	m := installed(t)
	m.setUp(ticket, "join")
	return m.settings()
}

func imageVariables(t *testing.T) map[string]string {
	env := make(map[string]string)
	for variable := range strings.FieldsSeq(strings.Join(instructions(t, "ENV"), " ")) {
		name, value, _ := strings.Cut(variable, "=")
		env[name] = value
	}
	return env
}

func byImage(t *testing.T) config.Config { return loadSettings(t, "", imageVariables(t)) }

// byCompose returns the settings of a service in a compose file below deploy.
func byCompose(file, service string) func(*testing.T) config.Config {
	return func(t *testing.T) config.Config {
		var compose struct {
			Services map[string]struct{ Environment map[string]string }
		}
		text := strings.ReplaceAll(source(t, "deploy/"+file), "${APP_PASSWORD}", metricsToken)
		testkit.Must(t, yaml.Unmarshal([]byte(text), &compose))
		env := imageVariables(t)
		maps.Copy(env, compose.Services[service].Environment)
		return loadSettings(t, "", env)
	}
}

func byChart(t *testing.T) config.Config {
	return podSettings(t, "--set", "ingress.enabled=true,ingress.hosts={a.test}")
}

func byStack(t *testing.T) config.Config {
	m := machineOf(t, evaluate(t, readTemplate(t, "cluster.yaml"), nil))
	m.install("configure")
	m.mustBoot()
	return m.settings()
}
