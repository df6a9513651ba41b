package console

import (
	"net/http"
	"slices"

	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/proxy/access"
)

// route returns the route of a page, or of an action of a page.
func (c *Console) route(method, path string, handle handler) access.Route {
	if method == http.MethodPost && path != accounts.SignInPath { // changes need a leader
		handle = withLeader(handle)
	}
	serve := c.serve(handle)
	return access.Route{Pattern: method + " " + path,
		Handle: func(w http.ResponseWriter, r *http.Request) error {
			serve(w, r) // errors are pages too
			return nil
		}}
}

// pageRoutes lists the pages and their actions. rows has the scopes that they need.
func (c *Console) pageRoutes() []access.Route {
	pin := withOverview(withPin(pinPage))
	admin := withLeader(adminPage)
	unpinning := withOverview(withPin(unpinPage))
	accountList := withLeader(accountsPage)
	moves := withLeader(movesPage)
	parts := slices.Concat(c.addRoutes(), c.placeRoutes(), c.bucketRoutes(), c.keyRoutes())
	return slices.Concat(parts, []access.Route{
		c.route("GET", Root+"{$}", withOverview(overviewPage)),
		c.route("POST", Root+"retry", retryAll),
		c.route("GET", pinsRoot, withOverview(pinsPage)),
		c.route("POST", pinsRoot, withForm(pinByCID)),
		c.route("POST", pinsRoot+"/selected", withForm(changeSelected)),
		c.route("POST", pinsRoot+"/undo", withForm(undo)),
		c.route("GET", pinsRoot+"/{cid}", pin),
		c.route("GET", pinsRoot+"/{cid}/found", announcementsPage),
		c.route("GET", pinsRoot+"/{cid}/picture", picture),
		c.route("POST", pinsRoot+"/{cid}/replace", withUpload(withPin(replacePin)).orShow(pin)),
		c.route("POST", pinsRoot+"/{cid}/mend", withUpload(withPin(uploadMissing)).orShow(pin)),
		c.route("POST", pinsRoot+"/{cid}/address", withForm(withPin(addAddress)).orShow(pin)),
		c.route("POST", pinsRoot+"/{cid}/name", withPin(publishPin)),
		c.route("POST", pinsRoot+"/{cid}", withPinForm(changePin).orShow(pin)),
		c.route("POST", pinsRoot+"/{cid}/recover", withPin(recoverPin).orShow(pin)),
		c.route("GET", pinsRoot+"/{cid}/unpin", withLeader(withPin(unpinPage))),
		c.route("POST", pinsRoot+"/{cid}/unpin", withPinForm(unpin).orShow(unpinning)),
		c.route("GET", Root+"health", healthPage),
		c.route("GET", Root+"health/hour", hourJSON),
		c.route("GET", historyRoot, withOverview(historyPage)),
		c.route("GET", Root+"events", withOverview(eventsPage)),
		c.route("GET", accounts.SignInPath, signInPage),
		c.route("POST", accounts.SignInPath, withForm(signIn).orShow(signInPage)),
		c.route("GET", accounts.SignInPath+"/provider", handler(toProvider).orShow(signInPage)),
		c.route("GET", accounts.ReturnPath, handler(fromProvider).orShow(signInPage)),
		c.route("GET", accounts.AccountPath, accountPage),
		c.route("POST", accounts.AccountPath, withForm(changePassword).orShow(accountPage)),
		c.route("POST", accounts.AccountPath+"/sign-out", signOut),
		c.route("GET", adminRoot, admin),
		c.route("GET", adminRoot+"/settings", settingsPage),
		c.route("GET", adminRoot+"/audit", withOverview(auditPage)),
		c.route("GET", accountsRoot, accountList),
		c.route("POST", accountsRoot, withForm(changeAccounts).orShow(accountList)),
		c.route("POST", adminRoot+"/tokens", withForm(createToken).orShow(admin)),
		c.route("POST", adminRoot+"/users", withForm(createUser).orShow(admin)),
		c.route("POST", adminRoot+"/revoke", withForm(revoke).orShow(admin)),
		c.route("POST", adminRoot+"/members", withForm(withLeader(removeMember)).orShow(admin)),
		c.route("POST", adminRoot+"/members/keep", withForm(cancelDrain).orShow(admin)),
		c.route("GET", backupRoot, withLeader(backupPage)),
		c.route("POST", backupRoot, handler(startBackup).orShow(admin)),
		c.route("GET", movesRoot, moves),
		c.route("POST", movesRoot, handler(startMove).orShow(moves)),
		c.route("POST", movesRoot+"/{id}/stop", stopMove),
		c.route("POST", adminRoot+"/collect", handler(collect).orShow(admin)),
		c.route("GET", assetRoot+"{name}", serveAsset),
	})
}

// addRoutes lists the routes for new content.
func (c *Console) addRoutes() []access.Route {
	page := withOverview(addPage)
	return []access.Route{
		c.route("GET", addRoot, page),
		c.route("GET", uploadRoot, withLeader(askAboutPrivate)),
		c.route("POST", uploadRoot, withUpload(storeFor).orShow(page)),
		c.route("POST", addRoot, withUpload(onlyFor(forCID, add)).orShow(page)),
		c.route("POST", namesRoot, withUpload(onlyFor(forAnybody, publishUpload))),
		c.route("POST", publishRoot, withForm(answerQuestion)),
	}
}

// placeRoutes lists the routes of names and of the tree of `ipfs files`.
func (c *Console) placeRoutes() []access.Route {
	name := namePath("{name}")
	item := withOverview(withPlace(itemPage))
	routes := []access.Route{
		c.route("GET", filesRoot, withLeader(withPlace(itemPage))),
		c.route("GET", name, item),
		c.route("POST", name, withForm(withPlace(changeName)).orShow(item)),
		c.route("GET", name+"/domains", withPlace(domainsPage)),
	}
	for _, base := range []string{filesRoot, name} {
		routes = append(routes, []access.Route{
			c.route("POST", base+"/folder", withForm(changeItem(makeFolder)).orShow(item)),
			c.route("POST", base+"/move", withForm(changeItem(moveItem)).orShow(item)),
			c.route("POST", base+"/remove", withForm(changeItem(removeItem)).orShow(item)),
			c.route("GET", base+"/upload", withLeader(withPlace(askAboutEntries))),
			c.route("POST", base+"/upload", withUpload(changeItem(uploadInto)).orShow(item)),
			c.route("POST", base+"/replace", withUpload(changeItem(replaceItem)).orShow(item)),
		}...)
	}
	return routes
}
