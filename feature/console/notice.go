package console

import (
	"cmp"
	"fmt"
	"net/http"
	"strconv"

	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/proxy/access"
)

// userText describes the user and their permissions in the footer.
func userText(user accounts.Identity) string {
	// If the user has the scope admin, show only that, because it implies all other scopes.
	scopes := cmp.Or(user.Scopes&access.Admin, user.Scopes)
	switch user.Kind {
	case accounts.KindAnybody, accounts.KindCertificate, "":
		return "No sign-in required: you can do everything"
	case accounts.KindSettings:
		return "Signed in with the admin token of this peer's settings"
	case accounts.KindKubo:
		return "Signed in as " + user.String()
	case accounts.KindOIDC:
		return fmt.Sprintf("Signed in as %s (%s)", user.Name, scopes)
	}
	return fmt.Sprintf("Signed in as %s (%s)", user, scopes)
}

// notice reports the result of the last action at the top of a page. Undo is the ID of a removal
// that the user can undo.
type notice struct {
	Text, Undo string
	Bad        bool
}

// noticeOf returns the notice for the completed action that the URL parameter "done" names. Anybody
// can craft a link, so the text itself never comes from the URL.
func noticeOf(r *http.Request) notice {
	q := r.URL.Query()
	n, err := strconv.Atoi(q.Get("n"))
	if err != nil || n < 1 {
		n = 1
	}
	pins := human.Plural(n, "pin")
	switch q.Get("done") {
	case "changed", "project", "label", "extend", "copies":
		return notice{Text: fmt.Sprintf("Saved: %s changed.", pins)}
	case "recovered", "retry":
		return notice{Text: fmt.Sprintf("Retrying: the peers fetch the missing parts of %s.", pins)}
	case "remove":
		return notice{Text: fmt.Sprintf("Removed %s. You can undo this until the next garbage "+
			"collection frees the space.", pins), Undo: q.Get("undo")}
	case "undone":
		return notice{Text: fmt.Sprintf("Restored %s, with all labels.", pins)}
	case "pinned":
		return notice{Text: "The pin is saved. The peers are looking for its content."}
	case "replaced":
		return notice{Text: "New version uploaded. Undo restores the old one beside it.",
			Undo: q.Get("undo")}
	case "private":
		return notice{Text: "Stored, and encrypted. Nobody gets a link until you share a file."}
	case "cancelled":
		return notice{Text: "Cancelled. No link has changed. Anybody who knows the CID of your " +
			"upload can still fetch it, until the next garbage collection."}
	case "saved":
		return notice{Text: "Saved."}
	case "revoked":
		return notice{Text: "Access revoked."}
	case "unshared":
		return notice{Text: "The link is revoked."}
	case "left":
		return notice{Text: "The peer is no longer a member."}
	case "draining":
		return notice{Text: "The other peers are taking over its pins. Remove it once it is drained."}
	case "deleted":
		return notice{Text: "Deleted, with all its versions."}
	case "mended":
		return notice{Text: "Missing content uploaded. The other peers are fetching it."}
	case "address":
		return notice{Text: "Source added. The peers are trying to fetch from it."}
	}
	return notice{}
}
