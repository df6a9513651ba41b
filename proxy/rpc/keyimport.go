package rpc

import (
	"bytes"
	"crypto/ed25519"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"fmt"
	"io"

	cmds "github.com/ipfs/go-ipfs-cmds"
	corecommands "github.com/ipfs/kubo/core/commands"
	"github.com/ipfs/kubo/core/commands/cmdenv"
	"github.com/ipfs/kubo/core/commands/keyencode"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
)

// Kubo's names for the formats of an imported key.
const (
	formatProtobuf = "libp2p-protobuf-cleartext"
	formatPEM      = "pem-pkcs8-cleartext"
)

// importKey implements `key import` on the keystore of the request's node, with kubo's error texts.
// Kubo's own opens the repository by path, which has the keys of one peer only.
func importKey(req *cmds.Request, res cmds.ResponseEmitter, env cmds.Environment) error {
	name := req.Arguments[0]
	if name == "self" {
		return fmt.Errorf("cannot import key with name 'self'")
	}
	base, _ := req.Options[keyencode.OptionIPNSBase.Name()].(string)
	encoder, err := keyencode.KeyEncoderFromString(base)
	if err != nil {
		return err
	}
	file, err := cmdenv.GetFileArg(req.Files.Entries())
	if err != nil {
		return err
	}
	defer file.Close()
	data, err := io.ReadAll(file)
	if err != nil {
		return err
	}
	format, _ := req.Options["format"].(string)
	key, err := decodeKey(data, format)
	if err != nil {
		return err
	}
	if anyType, _ := req.Options["allow-any-key-type"].(bool); !anyType && !canGenerate(key) {
		return fmt.Errorf("key type %T is not allowed to be imported, only RSA, Ed25519, or "+
			"Secp256k1; use flag --allow-any-key-type if you are sure of what you're doing", key)
	}
	node, err := cmdenv.GetNode(env)
	if err != nil {
		return err
	}
	if _, err := node.Repo.Keystore().Get(name); err == nil {
		return fmt.Errorf("key with name '%s' already exists", name)
	}
	if err := node.Repo.Keystore().Put(name, key); err != nil {
		return err
	}
	id, err := peer.IDFromPrivateKey(key)
	if err != nil {
		return err
	}
	return cmds.EmitOnce(res, &corecommands.KeyOutput{Name: name, Id: encoder.FormatID(id)})
}

// canGenerate reports whether `key gen` can make keys of this type.
func canGenerate(key crypto.PrivKey) bool {
	switch key.(type) {
	case *crypto.RsaPrivateKey, *crypto.Ed25519PrivateKey, *crypto.Secp256k1PrivateKey:
		return true
	}
	return false
}

func decodeKey(data []byte, format string) (crypto.PrivKey, error) {
	switch format {
	case formatProtobuf:
		key, err := crypto.UnmarshalPrivateKey(data)
		if err == nil {
			return key, nil
		}
		if block, _ := pem.Decode(data); block != nil {
			return nil, fmt.Errorf("unexpected PEM block for format=%s: try again with format=%s",
				formatProtobuf, formatPEM)
		}
		return nil, fmt.Errorf("unable to unmarshall format=%s: %w", formatProtobuf, err)
	case formatPEM:
		return decodePEM(data)
	}
	return nil, fmt.Errorf("unrecognized import format: %s", format)
}

func decodePEM(data []byte) (crypto.PrivKey, error) {
	block, rest := pem.Decode(data)
	if block == nil {
		return nil, fmt.Errorf("PEM block not found in input data:\n%s", rest)
	}
	if block.Type != "PRIVATE KEY" {
		return nil, fmt.Errorf("expected PRIVATE KEY type in PEM block but got: %s", block.Type)
	}
	if inner, ok := secp256k1In(block.Bytes); ok {
		key, err := decodeSecp256k1(inner)
		if err != nil {
			return nil, fmt.Errorf("parsing PKCS8 format: %w", err)
		}
		return key, nil
	}
	parsed, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	if err != nil {
		return nil, fmt.Errorf("parsing PKCS8 format: %w", err)
	}
	if key, ok := parsed.(ed25519.PrivateKey); ok {
		parsed = &key // libp2p wants a pointer
	}
	key, _, err := crypto.KeyPairFromStdKey(parsed)
	if err != nil {
		return nil, fmt.Errorf("converting std Go key to libp2p key: %w", err)
	}
	return key, nil
}

// secp256k1In returns the content of a PKCS #8 envelope (RFC 5208), if that is a key on the curve
// secp256k1. Package x509 does not know this curve.
func secp256k1In(der []byte) (inner []byte, ok bool) {
	const ellipticCurves, secp256k1 = "1.2.840.10045.2.1", "1.3.132.0.10"
	var envelope struct {
		Version int
		Kind    pkix.AlgorithmIdentifier
		Content []byte
	}
	if rest, err := asn1.Unmarshal(der, &envelope); err != nil || len(rest) > 0 {
		return nil, false
	}
	var curve asn1.ObjectIdentifier
	_, err := asn1.Unmarshal(envelope.Kind.Parameters.FullBytes, &curve)
	return envelope.Content,
		err == nil && envelope.Kind.Algorithm.String() == ellipticCurves && curve.String() == secp256k1
}

// decodeSecp256k1 reads a key in the format of RFC 5915. It ignores the optional public key.
func decodeSecp256k1(der []byte) (crypto.PrivKey, error) {
	const size = 32
	var stored struct {
		Version int
		Number  []byte
	}
	switch _, err := asn1.Unmarshal(der, &stored); {
	case err != nil:
		return nil, fmt.Errorf("invalid EC private key: %w", err)
	case stored.Version != 1:
		return nil, fmt.Errorf("unsupported EC private key version %d", stored.Version)
	case len(stored.Number) > size:
		return nil, errors.New("invalid EC private key length")
	}
	number := append(make([]byte, size-len(stored.Number)), stored.Number...)
	key, err := crypto.UnmarshalSecp256k1PrivateKey(number)
	if err != nil {
		return nil, err
	}
	// libp2p takes zero, and silently reduces a number that is too large.
	kept, err := key.Raw()
	if err != nil || !bytes.Equal(kept, number) || [size]byte(number) == [size]byte{} {
		return nil, errors.New("EC private key not in the valid range for secp256k1")
	}
	return key, nil
}
