package rpc

import (
	"crypto/ed25519"
	"crypto/x509"
	"encoding/pem"
	"testing"

	"github.com/libp2p/go-libp2p/core/crypto"

	"github.com/underlay/underlay/test/fuzztest"
)

// Each input is refused, or is a key that can be stored and read again.
func FuzzDecodeKey(f *testing.F) {
	private := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	der, err := x509.MarshalPKCS8PrivateKey(private)
	if err != nil {
		f.Fatal(err)
	}
	fuzztest.Add(f, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), formatPEM)
	key, _, err := crypto.KeyPairFromStdKey(&private)
	if err != nil {
		f.Fatal(err)
	}
	raw, err := crypto.MarshalPrivateKey(key)
	if err != nil {
		f.Fatal(err)
	}
	fuzztest.Add(f, raw, formatProtobuf)
	fuzztest.Add(f, []byte("-----BEGIN PRIVATE KEY-----\n-----END PRIVATE KEY-----\n"), formatProtobuf)
	fuzztest.Add(f, raw, "other")
	const secp256k1 = "\x30\x1f\x02\x01\x00\x30\x10\x06\x07\x2a\x86\x48\xce\x3d\x02\x01" +
		"\x06\x05\x2b\x81\x04\x00\x0a\x04\x08\x30\x06\x02\x01\x01\x04\x01\x07"
	fuzztest.Add(f, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: []byte(secp256k1)}), formatPEM)
	f.Fuzz(func(t *testing.T, data []byte, format string) {
		key, err := decodeKey(data, format)
		if err != nil {
			return
		}
		stored, err := crypto.MarshalPrivateKey(key)
		if err != nil {
			t.Fatalf("store key: %v", err)
		}
		if replay, err := decodeKey(stored, formatProtobuf); err != nil || !replay.Equals(key) {
			t.Errorf("stored as another key: %v", err)
		}
	})
}
