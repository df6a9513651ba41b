package raftguard

import (
	"testing"

	"github.com/underlay/underlay/test/testkit/pintest"
)

func TestMain(m *testing.M) { pintest.VerifyNoLeaks(m) }
