package pinset

import (
	"cmp"
	"reflect"
	"slices"
)

// AccountChange is an event as one account sees it.
type AccountChange struct {
	Account string
	Name    string // the pin's name in the account's latest claim
	Gone    bool   // the account has no claim any more
}

// accountChanges returns an AccountChange for each account whose claims an operation changes. The
// parameter stored is the encoded pin before the operation, or nil. The parameter by names the
// acting account, whose claims always count as changed.
func accountChanges(stored []byte, op *Op, by string) (shares []AccountChange, err error) {
	var before []Claim
	if stored != nil {
		_, data, err := splitStored(stored)
		if err != nil {
			return nil, err
		}
		old, err := decodeExtensions(data)
		if err != nil {
			return nil, err
		}
		before = old.Claims
	}
	switch {
	case len(before) == 0 && len(op.claims) == 0:
		return nil, nil
	case len(before) == 0 && len(op.claims) == 1: // usually a new pin with one claim
		return []AccountChange{{Account: op.claims[0].payer(), Name: op.claims[0].Pin.Name}}, nil
	}
	was, now := byPayer(before), byPayer(op.claims)
	for account, claims := range now {
		if account == by || !reflect.DeepEqual(claims, was[account]) {
			shares = append(shares, AccountChange{Account: account, Name: claims[len(claims)-1].Pin.Name})
		}
	}
	for account := range was {
		if now[account] == nil && (account != "" || op.Kind == OpUnpin || len(now) > 0) {
			shares = append(shares, AccountChange{Account: account, Gone: true})
		}
	}
	slices.SortFunc(shares, func(a, b AccountChange) int { return cmp.Compare(a.Account, b.Account) })
	return shares, nil
}

// payer returns the account that a claim is charged to, or otherwise the claim's owner.
func (c Claim) payer() string { return cmp.Or(c.Account, c.Owner) }

func byPayer(claims []Claim) map[string][]Claim {
	of := make(map[string][]Claim)
	for _, c := range claims {
		of[c.payer()] = append(of[c.payer()], c)
	}
	return of
}
