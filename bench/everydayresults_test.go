package bench

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"maps"
	"os"
	"regexp"
	"strconv"
	"strings"
)

// resultFunc checks a response, and returns the part that must be equal on all sides.
type resultFunc func(response []byte) (string, error)

func anyResponse([]byte) (string, error) { return "", nil }

// wholeResponse returns a checksum in the place of a large response.
func wholeResponse(response []byte) (string, error) {
	if len(response) > 1<<20 {
		return fmt.Sprintf("%d bytes with the CRC %x", len(response), crc32.ChecksumIEEE(response)), nil
	}
	return string(response), nil
}

func equalTo(want []byte) resultFunc {
	return func(response []byte) (string, error) {
		if !bytes.Equal(response, want) {
			return "", errWrongBytes
		}
		return "", nil
	}
}

// cidPattern matches a CID of version 0, or of version 1 in base 32.
const cidPattern = `\b(Qm\w{44}|baf\w{56})\b`

// lastCID returns the last CID of a response, which is the root of an add.
func lastCID(response []byte) (string, error) {
	found := regexp.MustCompile(cidPattern).FindAll(response[max(0, len(response)-1000):], -1)
	if found == nil {
		return "", errors.New("the response has no CID")
	}
	return string(found[len(found)-1]), nil
}

// mentioning expects a response with all of these CIDs or names.
func mentioning(words ...string) resultFunc { return expectWords(words, true) }

// omitting expects a response with none of these CIDs or names.
func omitting(words ...string) resultFunc { return expectWords(words, false) }

func expectWords(words []string, want bool) resultFunc {
	return func(response []byte) (string, error) {
		has := make(map[string]bool)
		isSeparator := func(r rune) bool { return r <= ' ' || r == '"' || r == '/' }
		for word := range bytes.FieldsFuncSeq(response, isSeparator) {
			has[string(word)] = true
		}
		for _, word := range words {
			if has[word] != want {
				return "", fmt.Errorf("the response has %s: %t, want %t", word, has[word], want)
			}
		}
		return "", nil
	}
}

// countingAtLeast expects a response with a numeric field of at least this value.
func countingAtLeast(field string, least int) resultFunc {
	pattern := regexp.MustCompile(`"` + field + `":(\d+)`)
	return func(response []byte) (string, error) {
		found := pattern.FindSubmatch(response)
		if found == nil || must(strconv.Atoi(string(found[1]))) < least {
			return "", fmt.Errorf("want %s of at least %d", field, least)
		}
		return "", nil
	}
}

// archiveOf expects a tar archive of a folder with these files, or of the file with the empty name.
func archiveOf(files map[string][]byte) resultFunc {
	return func(response []byte) (string, error) {
		got, err := untar(response)
		return "", errors.Join(err, sameFiles(got, files))
	}
}

// savedIn expects these files in a directory, which it then removes.
func savedIn(dir string, files map[string][]byte) resultFunc {
	return func([]byte) (string, error) {
		got, saved := make(map[string][]byte), os.DirFS(dir)
		err := fs.WalkDir(saved, ".", func(name string, entry fs.DirEntry, err error) error {
			if err == nil && !entry.IsDir() {
				got[name], err = fs.ReadFile(saved, name)
			}
			return err
		})
		return "", errors.Join(err, sameFiles(got, files), os.RemoveAll(dir))
	}
}

// untar returns the files of an archive by their paths below its root. They share its memory.
func untar(archive []byte) (map[string][]byte, error) {
	files, rest := make(map[string][]byte), bytes.NewReader(archive)
	for entries := tar.NewReader(rest); ; {
		entry, err := entries.Next()
		if errors.Is(err, io.EOF) {
			return files, nil
		}
		if err != nil {
			return nil, err
		}
		if content := archive[len(archive)-rest.Len():]; entry.Typeflag == tar.TypeReg {
			_, belowRoot, _ := strings.Cut(entry.Name, "/")
			files[belowRoot] = content[:min(int(entry.Size), len(content))]
		}
	}
}

func sameFiles(got, want map[string][]byte) error {
	if !maps.EqualFunc(got, want, bytes.Equal) {
		return fmt.Errorf("the %d files differ from the %d added", len(got), len(want))
	}
	return nil
}
