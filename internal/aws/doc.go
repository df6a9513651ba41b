// Package aws uses Amazon Web Services for a cluster on EC2. It finds the cluster's machines, and
// reads and writes parameters of Systems Manager. When a machine boots, it attaches its volume and
// signals its stack. It also watches for EC2's notices of a machine's end, and stores backups.
//
// Credentials and region come from the environment, the shared AWS files or the instance, as with
// every AWS tool. AWS_ENDPOINT_URL sets one endpoint for all services, which the tests use.
//
// Start reading at [Open].
package aws
