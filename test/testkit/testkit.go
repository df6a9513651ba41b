// Package testkit has helpers for the tests of several packages.
package testkit

import (
	"testing"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"

	"github.com/underlay/underlay/test/attribute"
)

// Must fails the test at once if err is not nil.
func Must(t testing.TB, err error) {
	if err != nil {
		t.Helper()
		t.Fatal(err)
	}
}

// Await is Eventually with the usual limit of unit tests.
func Await(t testing.TB, event string, ok func() bool) {
	t.Helper()
	Eventually(t, 20*time.Second, event, ok)
}

// Eventually calls ok until it returns true. After limit the test fails, with the expected event as
// its message.
func Eventually(t testing.TB, limit time.Duration, event string, ok func() bool) {
	t.Helper()
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	began, deadline := time.Now(), time.After(limit)
	for !ok() {
		select {
		case <-tick.C:
		case <-deadline:
			t.Fatalf("after %s still not true: %s", limit, event)
		}
	}
	attribute.ReportWait(t, time.Since(began), limit)
}

// Tree returns a root with two leaves. Another name gives other nodes.
func Tree(t testing.TB, name string) (root, left, right *merkledag.ProtoNode) {
	t.Helper()
	root = merkledag.NodeWithData([]byte(name))
	left = merkledag.NodeWithData([]byte(name + " left"))
	right = merkledag.NodeWithData([]byte(name + " right"))
	for _, leaf := range []*merkledag.ProtoNode{left, right} {
		if err := root.AddNodeLink(string(leaf.Data()), leaf); err != nil {
			t.Fatal(err)
		}
	}
	return root, left, right
}

// NextVersion returns a root that shares the left leaf of a Tree, and has another right one.
func NextVersion(t testing.TB, of *merkledag.ProtoNode) (root, right *merkledag.ProtoNode) {
	t.Helper()
	name := string(of.Data()) + " right"
	right = merkledag.NodeWithData([]byte(name + ", changed"))
	root, err := of.UpdateNodeLink(name, right)
	if err != nil {
		t.Fatal(err)
	}
	return root, right
}
