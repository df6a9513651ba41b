// Package boottest boots the machines that deploy/aws describes: Debian with the user data of the
// template. They must find each other, form a cluster and serve behind load balancers.
// `make test-boot` runs the tests as root.
//
// A machine is a container of systemd-nspawn with its own address and disk (instance_test.go). A
// mock of AWS serves its metadata (imds_test.go) and the requests of the program to EC2, Systems
// Manager and CloudFormation (region_test.go, calls_test.go, stack_test.go). HAProxy replaces the
// load balancers (balancer_test.go). These stand-ins behave as badly as their documents allow;
// assumptions.md lists them.
//
// The same machines are set up with init and join (setup_test.go, setup_domain_test.go,
// setup_kill_test.go), and follow the manual (manual_test.go). One loses its mounts
// (mounts_test.go).
//
// The tests run in their own namespaces (main_test.go), which have no connection to the outside.
// When the tests end for any reason, the kernel removes all processes, networks, mounts and disks.
package boottest
