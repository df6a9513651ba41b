package records

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strconv"
)

// Codec converts values to and from their stored form.
type Codec[T any] struct {
	Encode func(T) ([]byte, error)
	Decode func([]byte) (T, error)
}

// Bytes stores values as they are.
func Bytes() Codec[[]byte] {
	same := func(b []byte) ([]byte, error) { return b, nil }
	return Codec[[]byte]{same, same}
}

// JSON stores values as JSON. Version 0 stores no version. With any other version the value must be
// an object, and a "version" field is prepended.
func JSON[T any](version int) Codec[T] {
	head := `{"version":` + strconv.Itoa(version)
	return Codec[T]{
		Encode: func(value T) ([]byte, error) {
			data, err := json.Marshal(value)
			if err != nil || version == 0 {
				return data, err
			}
			if rest := data[1:]; !bytes.Equal(rest, []byte("}")) {
				return append([]byte(head+","), rest...), nil
			}
			return []byte(head + "}"), nil
		},
		Decode: func(data []byte) (value T, err error) {
			if version > 0 && !bytes.HasPrefix(data, []byte(head+",")) {
				var stored struct {
					Version int `json:"Version"`
				}
				if err := json.Unmarshal(data, &stored); err != nil {
					return value, err
				}
				if stored.Version != version {
					return value, fmt.Errorf("its version is %d, which this program does not know",
						stored.Version)
				}
			}
			err = json.Unmarshal(data, &value)
			return value, err
		},
	}
}
