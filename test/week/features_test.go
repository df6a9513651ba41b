package week

// features lists the features that the test drives. A new one gets a file and a row.
func features() []featureRow {
	return []featureRow{
		{"pins", newPins, listPins},
		{"pinning service", newRequests, listRequests},
		{"files", newFiles, listFiles},
		{"names", newNames, listNames},
		{"keys", newKeys, listKeys},
		{"buckets", newBuckets, listBuckets},
		{"websites", newWebsites, nil},
		{"mirrors", newMirrors, listMirrors},
		{"conditional writes", newRaces, nil},
		{"accounts", newAccounts, listUsage},
		{"visitors", newGatewayReaders, nil},
		{"maintenance", newMaintenance, nil},
	}
}

// featureRow is a row of the list of features.
type featureRow struct {
	name string
	open func(*account) feature
	// list returns the resources of all accounts, as the administrator sees them. It must be the
	// same through every peer, and empty at the end. It is nil if other lists cover the feature.
	list func(peer) ([]string, error)
}

// feature drives one feature for one account, and is the model of the account's resources in it.
// Only the account's worker calls it. A method that finds a violation does not return.
type feature interface {
	// steps returns the actions that a worker chooses from.
	steps() []step
	// holdings returns the content that the account must have now. It sends no request.
	holdings() []holding
	// check compares the account's resources with the model.
	check()
	// giveTo moves the model to the same feature of an account that has received all resources.
	giveTo(feature)
	// clear removes all resources of the account.
	clear()
}

// step is an action of a feature. When it returns, the model is exact again.
type step struct {
	weight int // how often it is chosen, relative to all steps of all features
	do     func()
}

// holding is content that a resource keeps.
type holding struct {
	what    string // the resource, as the journal names it
	content *content
	// claim names the owner of the claim within the account; empty: the content is not pinned.
	claim string
	// interim content counts toward max_bytes, but not toward max_pins.
	interim bool
	// direct says that the claim covers only the root block of a file. Other claims keep its leaves.
	direct bool
	// read reads the content through the resource; nil: it has only its CID on the gateway.
	read func(peer) ([]byte, error)
}

// stateless completes a feature that keeps no resources between its steps.
type stateless struct{}

func (stateless) holdings() []holding { return nil }
func (stateless) check()              {}
func (stateless) giveTo(feature)      {}
func (stateless) clear()              {}

// featureOf returns another feature of an account.
func featureOf[F feature](a *account) F {
	for _, f := range a.features {
		if found, ok := f.(F); ok {
			return found
		}
	}
	panic("a feature is missing from the list")
}
