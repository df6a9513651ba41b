package console

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"image"
	"image/jpeg"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/fuzztest"
	"github.com/underlay/underlay/test/testkit"
)

// pngHeader returns the beginning of a PNG with colours and transparency.
func pngHeader(width, height uint32, bits, interlace byte) []byte {
	chunk := binary.BigEndian.AppendUint32([]byte("IHDR"), width)
	chunk = append(binary.BigEndian.AppendUint32(chunk, height), bits, 6, 0, 0, interlace)
	return binary.BigEndian.AppendUint32(append([]byte("\x89PNG\r\n\x1a\n\x00\x00\x00\x0d"), chunk...),
		crc32.ChecksumIEEE(chunk))
}

// jpegHeader returns a small JPEG whose frame header claims another kind, size and sampling.
func jpegHeader(t testing.TB, marker byte, width, height uint16, sampling byte) []byte {
	var made bytes.Buffer
	testkit.Must(t, jpeg.Encode(&made, image.NewRGBA(image.Rect(0, 0, 1, 1)), nil))
	file := made.Bytes()
	frame := file[bytes.Index(file, []byte{0xff, 0xc0}):]
	frame[1], frame[11] = marker, sampling
	binary.BigEndian.PutUint16(frame[5:], height)
	binary.BigEndian.PutUint16(frame[7:], width)
	return file
}

func TestCostlyImagesAreRefusedByTheirHeader(t *testing.T) {
	const sides, memory = "for a side", "the limit is 192 MiB"
	for name, tt := range map[string]struct {
		file []byte
		want string
	}{
		"one long row":                {pngHeader(25_000_000, 1, 16, 0), sides},
		"one long column":             {pngHeader(1, 25_000_000, 8, 0), sides},
		"too many pixels":             {pngHeader(6000, 5000, 8, 0), sides},
		"16 bits":                     {pngHeader(5200, 5000, 16, 0), memory},
		"16 bits, interlaced":         {pngHeader(4000, 4000, 16, 1), memory},
		"progressive, not subsampled": {jpegHeader(t, 0xc2, 6000, 4000, 0x11), memory},
		"panorama":                    {pngHeader(30_000, 800, 8, 0), ""},
		"scan":                        {pngHeader(4000, 4000, 16, 0), ""},
		"photo":                       {jpegHeader(t, 0xc0, 6000, 4000, 0x11), ""},
		"progressive photo":           {jpegHeader(t, 0xc2, 6240, 4160, 0x22), ""},
	} {
		if tt.want == "" {
			if err := checkSize(tt.file); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		} else if _, err := shrink(tt.file, smallSide); err == nil ||
			!strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: %v, want %q", name, err, tt.want)
		}
	}
}

func FuzzImageHeader(f *testing.F) {
	fuzztest.Add(f, pngHeader(1, 1, 16, 1))
	fuzztest.Add(f, jpegHeader(f, 0xc2, 6000, 4000, 0x22))
	f.Fuzz(func(t *testing.T, file []byte) {
		size, format, err := image.DecodeConfig(bytes.NewReader(file))
		if err == nil && bytesPerPixel(file, format, size.ColorModel) < 1 {
			t.Errorf("a %s needs less than a byte for each pixel", format)
		}
	})
}
