// Package dockertest runs the Dockerfile and the compose files on a real Docker engine, with the
// commands of the README and the manual. "make test-docker" fetches the engine and makes the base
// images with images.sh, and runs the tests inside engine.sh.
//
// Not tested: the registry's own base images, BuildKit, a rootless engine, Docker Desktop, and
// Umbrel's proxy. Package test/deploy checks the files without an engine.
//
// Start reading at TestDocker.
package dockertest
