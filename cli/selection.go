package cli

import "github.com/spf13/pflag"

// AddSelectionFlags adds the flags that choose pins for an export or a published list.
func AddSelectionFlags(flags *pflag.FlagSet, name, label, account *string) {
	flags.StringVar(name, "name", "", "only pins whose name has this `prefix`")
	flags.StringVar(label, "label", "", "only the published name with this `label`, or "+
		"pins with the metadata KEY=VALUE")
	flags.StringVar(account, "account", "", "only content of the account with this `name` or ID")
}
