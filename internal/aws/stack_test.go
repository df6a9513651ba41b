package aws

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/testkit"
)

// moment is a state of a stack, and its answer to a signal for Formed.
type moment struct {
	stack, formed string // statuses; formed is empty before the stack has reached it
	describing    string // the code with which a description is refused; empty: it is not
	signalling    string // the same for a signal
}

// fakeStack goes to its next moment with each description of its resources.
type fakeStack struct {
	fakeEC2
	moments []moment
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
	now := f.moments[max(1, min(f.seen, len(f.moments)))-1]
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
	early, waiting := moment{stack: creating}, moment{stack: creating, formed: creating}
	refusing := moment{stack: creating, formed: creating, signalling: invalid}
	over := moment{stack: created, formed: created, signalling: invalid}
	rollback := moment{stack: "ROLLBACK_IN_PROGRESS", signalling: invalid}
	absent := moment{describing: invalid, signalling: invalid}
	denying := moment{formed: creating, signalling: "AccessDenied"}
	for name, c := range map[string]struct {
		moments []moment
		sentAt  []int
		result  string
	}{
		"a waiting stack":          {[]moment{waiting}, []int{1}, "accepted"},
		"an early machine":         {[]moment{early, early, waiting}, []int{3}, "accepted"},
		"a refused signal":         {[]moment{refusing, refusing, waiting}, []int{1, 2, 3}, "accepted"},
		"refused to the end":       {[]moment{refusing, over}, []int{1, 2}, "not awaited"},
		"a finished stack":         {[]moment{over}, []int{1}, "not awaited"},
		"a rollback before Formed": {[]moment{early, rollback}, []int{2}, "not awaited"},
		"an earlier stack":         {[]moment{{describing: "AccessDenied"}}, []int{1}, "accepted"},
		"no stack":                 {[]moment{absent}, []int{1}, "not awaited"},
		"throttled":                {[]moment{{describing: "Throttling"}}, nil, "failed"},
		"no permission":            {[]moment{denying}, []int{1}, "failed"},
	} {
		for status, signal := range map[string]func(*Cloud) error{
			"SUCCESS": func(c *Cloud) error { return c.Signal(t.Context(), "prod", "Formed") },
			"FAILURE": func(c *Cloud) error { return c.SignalFailure(t.Context(), "prod", "Formed") },
		} {
			fake := &fakeStack{moments: c.moments}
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
