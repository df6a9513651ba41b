package webget

import "testing"

func TestAtGateway(t *testing.T) {
	for address, want := range map[string]string{
		"https://h":                 "https://h/ipfs/c?f=1",
		"https://h/ipfs/":           "https://h/ipfs/c?f=1",
		"http://ipfs":               "http://ipfs/ipfs/c?f=1",
		"https://h?token=a/b":       "https://h/ipfs/c?f=1&token=a/b",
		"https://h/x/ipfs/?t=%2F#y": "https://h/x/ipfs/c?f=1&t=%2F",
	} {
		if got := GatewayURL(address, "c", "f=1"); got != want {
			t.Errorf("%s: got %s, want %s", address, got, want)
		}
	}
}
