package sitescli

import (
	"context"
	"fmt"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/internal/human"
)

// run publishes either content or a list of pins, and refuses the flags of the other form.
func (o *publishOptions) run(ctx context.Context, s *cli.Session, args []string) error {
	publish, refused, why := o.publish, []string{"label", "account"}, "needs --pins"
	if o.pins {
		publish, why = o.publishPins, "does not apply to --pins"
		refused = []string{"title", "preview", "hidden", "spa", "yes", api.ParamCIDProfile}
	}
	for _, flag := range refused {
		if o.flags.Changed(flag) {
			return cli.Usagef("--%s %s", flag, why)
		}
	}
	return publish(ctx, s, args)
}

func (o *publishOptions) publishPins(ctx context.Context, s *cli.Session, args []string) error {
	list, err := s.API.PublishList(ctx, args[0], api.ListRequest{Force: o.replace,
		ListSelection: api.ListSelection{Name: o.name, Label: o.label, Account: o.account}})
	if err != nil {
		return err
	}
	// A mirror takes only a part of its peer's limit, so all of the list needs half as much again.
	gigabytes := (list.Bytes+list.Bytes/2)/1e9 + 1
	source := "/ipns/" + list.IPNS
	account := cli.Printable(cli.AccountCell(s.AccountNames(ctx), list.Selection.Account))
	text := fmt.Sprintf("%s lists %s with %s, and follows their changes.\n"+
		"It has only pins of the account %s.\n",
		list.Label, human.Plural(list.Pins, "pin"), human.Size(list.Bytes), account)
	if list.LeftOut > 0 {
		text += fmt.Sprintf("It leaves out %s of other accounts. A token adds to this list if it was "+
			"created with --for %q.\n", human.Plural(list.LeftOut, "pin"), account)
	}
	text += fmt.Sprintf("Volunteers run this, with the space that they can give:\n"+
		"  underlay daemon --mirror %s --storage-max %dGB", source, gigabytes)
	return s.Result(list, source, text)
}
