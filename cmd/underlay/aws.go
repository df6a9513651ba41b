package main

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/cmd/underlay/cli"
	"github.com/underlay/underlay/internal/aws"
)

// awsCommand replaces the AWS command line in the boot scripts.
func awsCommand(env environment) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "aws",
		Short: "Tools for a peer on EC2",
		Long: "Tools for a peer on EC2; the boot scripts of deploy/aws use them. Credentials and " +
			"region come from the environment, the shared AWS files, or the instance profile.",
	}
	add := func(use, short string, run func(context.Context, *aws.Cloud, []string) error) {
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
	add("attach VOLUME", "Attach an EBS volume to this machine, once it is free, and print its device",
		func(ctx context.Context, cloud *aws.Cloud, args []string) error {
			say := func(what string) { fmt.Fprintln(env.stderr, "waiting:", what) }
			if err := cloud.Attach(ctx, args[0], say); err != nil {
				return err
			}
			return env.printLine(aws.AwaitDevice(ctx, os.DirFS("/"), args[0]))
		})
	add("get PARAMETER", "Print a parameter of Systems Manager, decrypted",
		func(ctx context.Context, cloud *aws.Cloud, args []string) error {
			return env.printLine(cloud.Secret(ctx, args[0]))
		})
	add("read PARAMETER", "Print a plain parameter, or an empty line if it does not exist",
		func(ctx context.Context, cloud *aws.Cloud, args []string) error {
			return env.printLine(cloud.Parameter(args[0]).Read(ctx))
		})
	add("record PARAMETER VALUE", "Create a plain parameter, unless it exists",
		func(ctx context.Context, cloud *aws.Cloud, args []string) error {
			return cloud.Parameter(args[0]).Create(ctx, args[1])
		})
	add("tag KEY", "Print a tag of this machine",
		func(ctx context.Context, cloud *aws.Cloud, args []string) error {
			return env.printLine(cloud.Metadata(ctx, "tags/instance/"+args[0]))
		})
	add("zone", "Print the availability zone of this machine",
		func(ctx context.Context, cloud *aws.Cloud, _ []string) error {
			return env.printLine(cloud.Metadata(ctx, "placement/availability-zone"))
		})
	add("signal STACK RESOURCE", "Signal to a CloudFormation stack that this machine is ready",
		func(ctx context.Context, cloud *aws.Cloud, args []string) error {
			err := cloud.Signal(ctx, args[0], args[1])
			if errors.Is(err, aws.ErrNotAwaited) { // as in most boots
				fmt.Fprintln(env.stderr, err)
				return nil
			}
			return err
		})
	add("put FILE s3://BUCKET/KEY", "Upload a file of up to 5 GB to S3",
		func(ctx context.Context, cloud *aws.Cloud, args []string) error {
			return cloud.Put(ctx, args[0], args[1])
		})
	return cmd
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
