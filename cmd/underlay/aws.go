package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/cmd/underlay/ownsettings"
	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/internal/aws"
	"github.com/underlay/underlay/internal/folder"
)

// awsCommand replaces the AWS command line in the boot scripts.
func awsCommand(env environment) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "aws",
		Short: "Tools for a peer on EC2",
		Long: "Tools for a peer on EC2; the boot scripts of deploy/aws use them. Credentials, region " +
			"and endpoints come from the environment, the shared AWS files, or the instance profile.",
	}
	add := func(use, short string, run awsAction) {
		cmd.AddCommand(&cobra.Command{
			Use: use, Short: short,
			RunE: func(cmd *cobra.Command, args []string) error {
				cloud, err := aws.Open(cmd.Context())
				if err != nil {
					return err
				}
				return run(cmd.Context(), cloud, args)
			},
		})
	}
	addMachineTools(env, add)
	addStackTools(env, add)
	addSettingsTools(env, add)
	return cli.CommandGroup(cmd)
}

// awsAction is the work of one subcommand.
type awsAction func(ctx context.Context, cloud *aws.Cloud, args []string) error

func addMachineTools(env environment, add func(use, short string, run awsAction)) {
	add("attach VOLUME", "Attach an EBS volume to this machine, once it is free, and print its device",
		func(ctx context.Context, cloud *aws.Cloud, args []string) error {
			say := func(what string) { fmt.Fprintln(env.stderr, "waiting:", what) }
			if err := cloud.Attach(ctx, args[0], say); err != nil {
				return err
			}
			return env.printLine(aws.AwaitDevice(ctx, os.DirFS("/"), args[0]))
		})
	add("origin VOLUME", "Print the snapshot or volume from which a volume was made, or an empty line",
		func(ctx context.Context, cloud *aws.Cloud, args []string) error {
			return env.printLine(cloud.Origin(ctx, args[0]))
		})
	add("get PARAMETER", "Print a parameter of Systems Manager, decrypted",
		func(ctx context.Context, cloud *aws.Cloud, args []string) error {
			return env.printLine(cloud.Secret(ctx, args[0]))
		})
	add("read PARAMETER", "Print a plain parameter, or an empty line if it does not exist",
		func(ctx context.Context, cloud *aws.Cloud, args []string) error {
			return env.printLine(cloud.Parameter(args[0]).Read(ctx))
		})
	add("tag KEY", "Print a tag of this machine",
		func(ctx context.Context, cloud *aws.Cloud, args []string) error {
			return env.printLine(cloud.Metadata(ctx, "tags/instance/"+args[0]))
		})
	add("zone", "Print the availability zone of this machine",
		func(ctx context.Context, cloud *aws.Cloud, _ []string) error {
			return env.printLine(cloud.Metadata(ctx, "placement/availability-zone"))
		})
	add("put FILE s3://BUCKET/KEY", "Upload a file of up to 5 GB to S3",
		func(ctx context.Context, cloud *aws.Cloud, args []string) error {
			return folder.Upload(ctx, cloud, args[0], args[1],
				func(why error) { fmt.Fprintln(env.stderr, "waiting:", why) })
		})
}

func addStackTools(env environment, add func(use, short string, run awsAction)) {
	add("signal STACK RESOURCE", "Signal to a CloudFormation stack that this machine is ready",
		func(ctx context.Context, cloud *aws.Cloud, args []string) error {
			return env.signalError(cloud.Signal(ctx, args[0], args[1]))
		})
	add("fail STACK RESOURCE", "Signal to a CloudFormation stack that this machine cannot start",
		func(ctx context.Context, cloud *aws.Cloud, args []string) error {
			return env.signalError(cloud.SignalFailure(ctx, args[0], args[1]))
		})
	add("explain STACK REASON", "Store why this machine does not come up, for the operator",
		func(ctx context.Context, cloud *aws.Cloud, args []string) error {
			return cloud.SaveBootFailure(ctx, args[0], args[1])
		})
}

func addSettingsTools(env environment, add func(use, short string, run awsAction)) {
	of := func(cloud *aws.Cloud, stack string) ownsettings.Stack {
		return ownsettings.Stack{Cloud: cloud, Name: stack, Inspect: env.inspectSettings, Warn: env.warn}
	}
	add("save-settings STACK FILE", "Check and store your own settings, and print their version",
		func(ctx context.Context, cloud *aws.Cloud, args []string) error {
			version, err := of(cloud, args[0]).Save(ctx, args[1])
			return env.printLine(strconv.Itoa(version), usageIfInvalid(err))
		})
	add("check-settings STACK VERSION", "Check stored settings, and the secrets that they name",
		func(ctx context.Context, cloud *aws.Cloud, args []string) error {
			return usageIfInvalid(of(cloud, args[0]).Check(ctx, args[1]))
		})
	add("apply-settings STACK VERSION FILE DIRECTORY",
		"Add stored settings to a settings file, and put their secrets into a directory",
		func(ctx context.Context, cloud *aws.Cloud, args []string) error {
			return usageIfInvalid(of(cloud, args[0]).Apply(ctx, args[1], args[2], args[3]))
		})
}

// inspectSettings finds the faults that a peer would report only at its start.
func (e environment) inspectSettings(conf config.Config) error {
	if err := e.checkFiles(conf); err != nil {
		return err
	}
	_, err := oidcOptions(conf.Access.OIDC)
	return err
}

// usageIfInvalid gives invalid settings their exit code, so that scripts can tell them apart.
func usageIfInvalid(err error) error {
	if invalid, ok := errors.AsType[ownsettings.InvalidError](err); ok {
		return wrongSettings(invalid)
	}
	return err
}

// signalError returns err, unless it says that the stack expects no signal, as in most boots.
func (e environment) signalError(err error) error {
	if errors.Is(err, aws.ErrNotAwaited) {
		fmt.Fprintln(e.stderr, err)
		return nil
	}
	return err
}

// printLine prints a line, or returns err.
func (e environment) printLine(text string, err error) error {
	if errors.Is(err, aws.ErrNoMetadata) {
		return fmt.Errorf("%w: %w", cli.ErrNotFound, err)
	} else if err != nil {
		return err
	}
	if _, err := fmt.Fprintln(e.stdout, text); err != nil {
		return fmt.Errorf("print: %w", err)
	}
	return nil
}
