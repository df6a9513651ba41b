package uitest

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/underlay/underlay/test/browser"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

// movesInAndOut adopts a list, exports the cluster, and looks for a pin in the public network.
func movesInAndOut(b *browser.Tab, c *itest.Cluster) {
	t := b.T.(*testing.T)
	p, dir := c.Peers[0], t.TempDir()
	url, list, cid := p.API+"/ui/admin/moves", filepath.Join(dir, "list"), itest.InlineCID("moved")
	adopt := func(text, result string) {
		testkit.WriteFile(t, list, text)
		b.ChooseFiles("#list", list)
		b.Click("#adopt")
		says(b, time.Minute, "#live", result)
	}
	b.Goto(url, 1280, "light")
	b.Click("#adopt")
	says(b, time.Minute, "#fault", "choose a list")
	valid := "cid,name\n" + cid + ",report\n"
	adopt(valid+"slip,x\n", "nothing was pinned")
	b.Goto(url, 1280, "light")
	adopt(valid, "1 pin")
	b.Type("#to", dir)
	b.Click("#export-dry")
	says(b, time.Minute, "#live", "to copy")
	b.Click("#export")
	says(b, time.Minute, "#live", "copied")
	pageCheck{"moves", url, "refused: line 3"}.check(b)

	b.Goto(p.API+"/ui/pins/"+cid, 1280, "light")
	b.Click("#found")
	says(b, time.Minute, "#announced", "No member")
	b.Click("#check")
	says(b, time.Minute, "#verdict", "cannot fetch")
}
