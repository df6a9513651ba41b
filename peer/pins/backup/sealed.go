package backup

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"github.com/klauspost/compress/zstd"

	"github.com/underlay/underlay/internal/seal"
	"github.com/underlay/underlay/internal/varint"
)

// Data that is sealed under one label cannot be opened under another. keyLabel is for the key that
// seals a backup's batches. Backups before format 7 have single values under valueLabel instead.
const (
	valueLabel = "backup value"
	batchLabel = "backup batch"
	keyLabel   = "backup key"
)

// batchBytes is the size at which a batch ends, before its compression.
const batchBytes = 256 << 10

// SealingWriter seals the confidential values of one backup. Each backup has its own key, because
// one key may safely seal only a few billion values.
//
// Sealed data cannot be compressed, so consecutive values are compressed and sealed as a batch. A
// batch has the values of only one bucket. Its size then tells no account about another's values.
type SealingWriter struct {
	Write   func(Value) error
	SealKey func(label string, key []byte) []byte // with the cluster's secret

	sealer     *seal.Sealer  // nil before the first confidential value
	compressor *zstd.Encoder // nil before the first batch
	batch      []byte        // keys and data, each after its length
	group      string        // of the keys in batch
}

// Add writes a value, or adds it to the open batch. The caller must call Flush after the last one.
func (w *SealingWriter) Add(v Value, confidential bool) error {
	if !confidential || groupOf(v.Key) != w.group || len(w.batch) >= batchBytes {
		if err := w.Flush(); err != nil {
			return err
		}
	}
	if !confidential {
		return w.Write(v)
	}
	w.group = groupOf(v.Key)
	w.batch = append(binary.AppendUvarint(w.batch, uint64(len(v.Key))), v.Key...)
	w.batch = append(binary.AppendUvarint(w.batch, uint64(len(v.Data))), v.Data...)
	return nil
}

// groupOf returns the first two parts of a key, which name a bucket.
func groupOf(key string) string {
	space, rest, _ := strings.Cut(key, "/")
	owner, _, _ := strings.Cut(rest, "/")
	return key[:min(len(key), len(space)+1+len(owner))]
}

// Flush writes the open batch.
func (w *SealingWriter) Flush() (err error) {
	if len(w.batch) == 0 {
		return nil
	}
	if w.compressor == nil {
		if w.compressor, err = newCompressor(nil); err != nil {
			return err
		}
	}
	sealed, with, err := w.seal(w.compressor.EncodeAll(w.batch, nil))
	if err != nil {
		return err
	}
	w.batch = w.batch[:0]
	return w.Write(Value{Batch: sealed, With: with})
}

// seal seals a batch. The first call also returns the backup's sealed key.
func (w *SealingWriter) seal(plain []byte) (sealed, with []byte, err error) {
	if w.sealer == nil {
		key := make([]byte, seal.KeyLen)
		_, _ = rand.Read(key) // never fails
		with = w.SealKey(keyLabel, key)
		if w.sealer, err = seal.New(key); err != nil {
			return nil, nil, err
		}
	}
	return w.sealer.Seal(batchLabel, plain), with, nil
}

// Opening returns a Visitor.Value for one pass over a backup, which passes the plain values to f.
// openKey reverses SealingWriter.SealKey.
func Opening(openKey func(label string, sealed []byte) ([]byte, error),
	f func(Value) error) func(Value) error {
	var sealer *seal.Sealer
	return func(saved Value) error {
		if saved.Sealed == nil && saved.Batch == nil {
			return f(saved)
		}
		if sealer == nil {
			key, err := openKey(keyLabel, saved.With)
			if err != nil {
				return err
			}
			if sealer, err = seal.New(key); err != nil {
				return err
			}
		}
		if saved.Batch != nil {
			return openBatch(sealer, saved.Batch, f)
		}
		plain, err := sealer.Open(valueLabel, saved.Sealed)
		if err != nil {
			return err
		}
		var v Value
		if err := json.Unmarshal(plain, &v); err != nil {
			return err
		}
		return f(v)
	}
}

func openBatch(sealer *seal.Sealer, sealed []byte, f func(Value) error) error {
	compressed, err := sealer.Open(batchLabel, sealed)
	if err != nil {
		return err
	}
	plain, err := io.ReadAll(unpack(bytes.NewReader(compressed)))
	if err != nil {
		return err
	}
	for in := (varint.Reader{Rest: plain, Corrupt: ErrDamaged}); len(in.Rest) > 0; {
		key, data := in.Bytes(), in.Bytes()
		if in.Err != nil {
			return fmt.Errorf("read a sealed batch: %w", in.Err)
		}
		// The data is copied, because a value that f keeps would keep the whole batch.
		if err := f(Value{Key: string(key), Data: bytes.Clone(data)}); err != nil {
			return err
		}
	}
	return nil
}
