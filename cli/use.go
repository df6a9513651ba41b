package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/internal/runfile"
)

// savedChoice is the cluster that "underlay use" has saved. The zero value means that no cluster is
// chosen.
type savedChoice struct {
	Cluster string `json:"cluster"` // as in runfile.Peer
	Name    string `json:"name"`    // of a peer, for messages
}

func useCommand(g *Globals) *cobra.Command {
	var none bool
	cmd := &cobra.Command{
		Use:   "use [NAME]",
		Short: "Choose among the clusters that run on this machine",
		Long: "Choose the cluster for the other commands when several run on this machine. NAME is the " +
			"name, address or data directory of one of its peers. Without NAME, list the clusters.",
		Example: "  underlay use peer1\n  underlay use http://127.0.0.1:9195\n  underlay use --none",
	}
	cmd.Flags().BoolVar(&none, "none", false, "forget the choice")
	cmd.RunE = func(_ *cobra.Command, args []string) error {
		file := chosenFile(g.env.Lookup)
		if none {
			if err := os.Remove(file); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return fmt.Errorf("forget the chosen cluster: %w", err)
			}
			return nil
		}
		running := clustersOf(runfile.Find(runfile.Dirs(g.env.Lookup)))
		if len(args) == 0 {
			list := "\n" + running.list(readChosen(g.env.Lookup))
			fmt.Fprint(g.env.Stdout, ExpandCommands(g.env.Program, list)[1:])
			return nil
		}
		found, err := running.find(args[0])
		if err != nil {
			return err
		}
		if err := writeChosen(file, found); err != nil {
			return fmt.Errorf("remember the chosen cluster: %w", err)
		}
		fmt.Fprintf(g.env.Stdout, "Commands now use %s. To undo this, run \"underlay use --none\".\n",
			found.describe())
		return nil
	}
	return cmd
}

// cluster has the peers of one cluster that run on this machine, at least one.
type cluster []runfile.Peer

// names returns the names of the peers as a comma-separated list.
func (c cluster) names() string {
	names := make([]string, len(c))
	for i, p := range c {
		names[i] = p.Name
	}
	return Printable(strings.Join(names, ", "))
}

func (c cluster) describe() string { return "the cluster of " + c.names() + " at " + c[0].API }

type clusters []cluster

var errNoPeer = fmt.Errorf("%w: you have no running peer on this machine", ErrNotFound)

// clustersOf groups peers by cluster.
func clustersOf(running []runfile.Peer) (all clusters) {
	for _, p := range running {
		i := slices.IndexFunc(all, func(c cluster) bool { return c[0].Cluster == p.Cluster })
		if i < 0 {
			all = append(all, cluster{p})
			continue
		}
		all[i] = append(all[i], p)
	}
	return all
}

// find returns the cluster that has a peer with this name, address or data directory.
func (all clusters) find(name string) (cluster, error) {
	dir, _ := filepath.Abs(name)
	var found clusters
	for _, c := range all {
		if slices.ContainsFunc(c, func(p runfile.Peer) bool {
			return p.Name == name || p.API == withScheme(name) || p.DataDir == dir
		}) {
			found = append(found, c)
		}
	}
	switch {
	case len(all) == 0:
		return nil, errNoPeer
	case len(found) == 0:
		return nil, fmt.Errorf("%w: no cluster on this machine has a peer %q:\n%s", ErrNotFound, name,
			strings.TrimSpace(all.list(savedChoice{})))
	case len(found) > 1:
		return nil, Usagef("several clusters have a peer %q; use an address instead:\n%s", name,
			strings.TrimSpace(found.list(savedChoice{})))
	}
	return found[0], nil
}

// list returns a line for each cluster, with its "underlay use" command and the names of its peers.
func (all clusters) list(choice savedChoice) string {
	if len(all) == 0 {
		return "You have no running peer on this machine.\n"
	}
	var text strings.Builder
	for _, c := range all {
		mark := ""
		if c[0].Cluster == choice.Cluster {
			mark = "  (in use)"
		}
		fmt.Fprintf(&text, "  underlay use %s  # %s%s\n", c[0].API, c.names(), mark)
	}
	return text.String()
}

// pick returns a peer of the chosen cluster, or else of the first running cluster. For a command
// that changes the cluster, pick never guesses: it fails if the chosen cluster is not running, or
// if several clusters run and none is chosen.
func (all clusters) pick(choice savedChoice, changes bool) (p runfile.Peer, note string,
	err error) {
	if len(all) == 0 {
		return p, "", errNoPeer
	}
	for _, c := range all {
		if c[0].Cluster == choice.Cluster {
			return c[0], "", nil
		}
	}
	const hint = "or set --api URL"
	switch {
	case choice.Cluster != "" && changes:
		return p, "", Usagef("the chosen cluster of %s is not running; choose another one, %s:\n%s  "+
			"underlay use --none", Printable(choice.Name), hint, all.list(choice))
	case len(all) > 1 && changes:
		return p, "", Usagef("several clusters run on this machine; choose one, %s:\n%s", hint,
			strings.TrimRight(all.list(choice), "\n"))
	case choice.Cluster != "":
		note = fmt.Sprintf("the chosen cluster of %s is not running; using %s", Printable(choice.Name),
			all[0].describe())
	case len(all) > 1:
		note = fmt.Sprintf("several clusters run on this machine; using %s. \"underlay use\" lists the "+
			"others: %s", all[0].describe(), all[1].describe())
	}
	return all[0][0], note, nil
}

// UseHint returns the "underlay use" command that selects the cluster of the peer at api. It
// returns "" if commands already use that cluster, or if no such peer runs on this machine.
func UseHint(lookup func(string) (string, bool), api string) string {
	all := clustersOf(runfile.Find(runfile.Dirs(lookup)))
	picked, _, _ := all.pick(readChosen(lookup), true)
	if this, err := all.find(api); err != nil || this[0].Cluster == picked.Cluster {
		return ""
	}
	return "  underlay use " + api + "\n"
}

// chosenFile returns the path of the file in which "underlay use" saves its cluster, or "" without
// a home directory.
func chosenFile(lookup func(string) (string, bool)) string {
	path := defaultPath(lookup)
	if path == "" {
		return ""
	}
	return filepath.Join(filepath.Dir(path), "cluster.json")
}

// readChosen returns the cluster that "underlay use" has saved. A missing or invalid file gives the
// zero value.
func readChosen(lookup func(string) (string, bool)) (c savedChoice) {
	raw, err := os.ReadFile(chosenFile(lookup))
	if err != nil || json.Unmarshal(raw, &c) != nil {
		return savedChoice{}
	}
	return c
}

func writeChosen(file string, c cluster) error {
	if file == "" {
		return errors.New("HOME is not set")
	}
	raw, err := json.Marshal(savedChoice{Cluster: c[0].Cluster, Name: c[0].Name})
	if err == nil {
		err = os.MkdirAll(filepath.Dir(file), 0o700)
	}
	if err != nil {
		return err
	}
	return disk.CreateForUser(file, func(w io.Writer) error {
		_, err := w.Write(append(raw, '\n'))
		return err
	})
}
