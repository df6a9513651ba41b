package aws

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/testkit"
)

// stackState is a state of a stack, and its response to a signal for Formed.
type stackState struct {
	stack, formed string // statuses; formed is empty before the stack has reached it
	describing    string // the code with which a description is refused; empty: it is not
	signalling    string // the same for a signal
}

// fakeStack goes to its next moment with each description of its resources.
type fakeStack struct {
	fakeEC2
	states  []stackState
	seen    int      // the number of moments so far
	signals []string // each with the number of its moment
}

func (f *fakeStack) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	action := r.FormValue("Action")
	if action == "" {
		f.fakeEC2.ServeHTTP(w, r)
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if action == "DescribeStackResources" {
		f.seen++
	}
	now := f.states[max(1, min(f.seen, len(f.states)))-1]
	code := now.describing
	if action == "SignalResource" {
		code = now.signalling
		f.signals = append(f.signals, fmt.Sprint(f.seen, " ", r.FormValue("UniqueId"), " ",
			r.FormValue("Status")))
	}
	if code != "" {
		w.WriteHeader(http.StatusBadRequest)
		write(w, "<ErrorResponse><Error><Code>"+code+"</Code></Error></ErrorResponse>")
		return
	}
	const member = "<member><LogicalResourceId>%s</LogicalResourceId><ResourceStatus>%s" +
		"</ResourceStatus></member>"
	resources := fmt.Sprintf(member, "SlotA", "CREATE_IN_PROGRESS")
	if now.formed != "" {
		resources += fmt.Sprintf(member, "Formed", now.formed)
	}
	write(w, "<r><DescribeStackResourcesResult><StackResources>"+resources+"</StackResources>"+
		"</DescribeStackResourcesResult><DescribeStacksResult><Stacks><member><StackStatus>"+now.stack+
		"</StackStatus></member></Stacks></DescribeStacksResult></r>")
}

// A machine signals with its own ID, so that a stack counts it once. It never signals early, and
// repeats a refused signal as long as the stack waits.
func TestSignal(t *testing.T) {
	const creating, created, invalid = "CREATE_IN_PROGRESS", "CREATE_COMPLETE", "ValidationError"
	early, waiting := stackState{stack: creating}, stackState{stack: creating, formed: creating}
	refusing := stackState{stack: creating, formed: creating, signalling: invalid}
	over := stackState{stack: created, formed: created, signalling: invalid}
	rollback := stackState{stack: "ROLLBACK_IN_PROGRESS", signalling: invalid}
	absent := stackState{describing: invalid, signalling: invalid}
	denying := stackState{formed: creating, signalling: "AccessDenied"}
	for name, c := range map[string]struct {
		states []stackState
		sentAt []int
		result string
	}{
		"a waiting stack":          {[]stackState{waiting}, []int{1}, "accepted"},
		"an early machine":         {[]stackState{early, early, waiting}, []int{3}, "accepted"},
		"a refused signal":         {[]stackState{refusing, refusing, waiting}, []int{1, 2, 3}, "accepted"},
		"refused to the end":       {[]stackState{refusing, over}, []int{1, 2}, "not awaited"},
		"a finished stack":         {[]stackState{over}, []int{1}, "not awaited"},
		"a rollback before Formed": {[]stackState{early, rollback}, []int{2}, "not awaited"},
		"an earlier stack":         {[]stackState{{describing: "AccessDenied"}}, []int{1}, "accepted"},
		"no stack":                 {[]stackState{absent}, []int{1}, "not awaited"},
		"throttled":                {[]stackState{{describing: "Throttling"}}, nil, "failed"},
		"no permission":            {[]stackState{denying}, []int{1}, "failed"},
	} {
		for status, signal := range map[string]func(*Cloud) error{
			"SUCCESS": func(c *Cloud) error { return c.Signal(t.Context(), "prod", "Formed") },
			"FAILURE": func(c *Cloud) error { return c.SignalFailure(t.Context(), "prod", "Formed") },
		} {
			fake := &fakeStack{states: c.states}
			err, result := signal(openFakeEC2(t, fake)), "accepted"
			if errors.Is(err, ErrNotAwaited) {
				result = "not awaited"
			} else if err != nil {
				result = "failed"
			}
			var want []string
			for _, at := range c.sentAt {
				want = append(want, fmt.Sprint(at, " i-new ", status))
			}
			if result != c.result || fmt.Sprint(fake.signals) != fmt.Sprint(want) {
				t.Errorf("%s: got %v and the signals %q, want %q, %s", name, err, fake.signals, want, c.result)
			}
		}
	}
}

// Any text fits into the parameter, and a later reason keeps the earlier ones.
func TestExplain(t *testing.T) {
	var store testkit.ParameterStore
	mux := http.NewServeMux()
	mux.Handle("/latest/", &fakeEC2{})
	mux.Handle("/", &store)
	cloud := openFakeEC2(t, mux)
	for _, reason := range []string{"two\nlines", "{{ssm:name}}", strings.Repeat("ä", 4<<10)} {
		if err := cloud.SaveBootFailure(t.Context(), "prod", reason); err != nil {
			t.Errorf("%.20q: %v", reason, err)
		}
	}
	if got := store.Versions("/underlay/prod/boot-failure"); len(got) != 3 ||
		got[0].Value != "i-new: two lines" {
		t.Errorf("got %.40q, want three versions with the machine's ID", got)
	}
}
