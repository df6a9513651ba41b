// Package s3test tests the S3 API of real clusters: with the SDK of AWS, with the suite of
// versitygw, and with restic and rclone. `make test-s3` runs it, and `make bench-s3` its benchmark.
package s3test
