package traffic

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"math"
	"os"

	"github.com/underlay/underlay/internal/disk"
)

// fileSize is constant and below a sector, so that a write in place is atomic and needs no space.
const fileSize = 256

// state is the content of the file. It has no time, so the clock cannot change the allowance.
type state struct {
	Capacity uint64 `json:"capacity"`
	Used     uint64 `json:"used"`
	Excess   uint64 `json:"excess"`
	Checksum uint32 `json:"checksum"`
}

func newState(capacity, used, excess float64) state {
	s := state{Capacity: uint64(capacity), Used: uint64(math.Ceil(used)), Excess: uint64(excess)}
	s.Checksum = s.sum()
	return s
}

func (s state) sum() uint32 {
	return crc32.ChecksumIEEE(fmt.Append(nil, s.Capacity, s.Used, s.Excess))
}

// stateFile is the path of the file.
type stateFile string

func (f stateFile) read() (s state, err error) {
	text, err := os.ReadFile(string(f))
	if err != nil {
		return state{}, err
	}
	if json.Unmarshal(text, &s) != nil || s.Checksum != s.sum() {
		return state{}, fmt.Errorf("read %s: the file is damaged", f)
	}
	return s, nil
}

func (f stateFile) write(s state) error {
	text, _ := json.Marshal(s) // only numbers
	text = fmt.Appendf(nil, "%-*s\n", fileSize-1, text)
	file, err := os.OpenFile(string(f), os.O_WRONLY, 0)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) {
		return disk.WritePrivate(string(f), text)
	}
	if err != nil {
		return err
	}
	_, err = file.Write(text)
	return errors.Join(err, file.Truncate(fileSize), file.Sync(), file.Close())
}
