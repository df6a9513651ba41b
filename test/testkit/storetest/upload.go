package storetest

import (
	"crypto/md5"
	"crypto/rand"
	"encoding/base64"
	"encoding/binary"
	"encoding/xml"
	"fmt"
	"hash/crc32"
	"net/http"
	"strconv"
)

// The limits of a multipart upload, from "Amazon S3 multipart upload limits".
const (
	maxParts     = 10_000
	minPartBytes = 5 << 20
)

const crcHeader = "X-Amz-Checksum-Crc32"

// upload is an unfinished multipart upload.
type upload struct {
	key    string
	header http.Header // from the request that began the upload
	parts  map[int]part
}

type part struct {
	data      []byte
	etag, crc string
}

// receive checks the body of an object or a part. It returns a refusal, or nil.
func (s *Store) receive(r request) (part, reply) {
	sum := md5.Sum(r.body)
	p := part{data: r.body, etag: fmt.Sprintf(`"%x"`, sum)}
	if s.provider.Checksums == Verified {
		p.crc = r.Header.Get(crcHeader)
	}
	encode, sent := base64.StdEncoding.EncodeToString, r.Header.Get("Content-MD5")
	switch {
	case sent != "" && sent != encode(sum[:]),
		p.crc != "" && p.crc != encode(binary.BigEndian.AppendUint32(nil, crc32.ChecksumIEEE(r.body))):
		return p, refuse(http.StatusBadRequest, "BadDigest", "the checksum does not match")
	case s.provider.NeedsChecksum && sent == "" && p.crc == "":
		return p, refuse(http.StatusBadRequest, "InvalidRequest", "Object Lock requires a checksum")
	case s.capacity != Unlimited && s.used()+int64(len(r.body)) > s.capacity:
		return p, s.provider.Full.Write
	}
	return p, nil
}

func (p part) acknowledge(w http.ResponseWriter) {
	w.Header().Set("ETag", p.etag)
	if p.crc != "" {
		w.Header().Set(crcHeader, p.crc)
	}
}

func (s *Store) write(r request) reply {
	p, refusal := s.receive(r)
	if refusal != nil {
		return refusal
	}
	s.store(r.key, p.data, p.etag, r.Header)
	return p.acknowledge
}

func (s *Store) beginUpload(r request) reply {
	id := rand.Text()
	s.uploads[id] = &upload{key: r.key, header: r.Header.Clone(), parts: make(map[int]part)}
	return document(struct {
		XMLName xml.Name `xml:"InitiateMultipartUploadResult"`
		ID      string   `xml:"UploadId"`
	}{ID: id})
}

func (s *Store) continueUpload(r request, id string) reply {
	u := s.uploads[id]
	switch {
	case u == nil || u.key != r.key:
		return refuse(http.StatusNotFound, "NoSuchUpload", "no such upload")
	case r.Method == http.MethodPut:
		return s.writePart(r, u)
	case r.Method == http.MethodPost:
		return s.completeUpload(r, id)
	case r.Method == http.MethodDelete:
		delete(s.uploads, id)
		return noContent
	}
	return refuse(http.StatusNotImplemented, "NotImplemented", "the stand-in lacks this operation")
}

func (s *Store) writePart(r request, u *upload) reply {
	number, err := strconv.Atoi(r.URL.Query().Get("partNumber"))
	if err != nil || number < 1 || number > maxParts {
		return refuse(http.StatusBadRequest, "InvalidArgument", "the part's number is out of range")
	}
	p, refusal := s.receive(r)
	if refusal != nil {
		return refusal
	}
	announced := u.header.Get("X-Amz-Checksum-Algorithm") == "CRC32"
	if s.provider.Checksums == Verified && announced != (p.crc != "") {
		return refuse(http.StatusBadRequest, "InvalidRequest", "the upload has another checksum type")
	}
	u.parts[number] = p
	return p.acknowledge
}

func (s *Store) completeUpload(r request, id string) reply {
	var list struct {
		Part []struct {
			PartNumber          int
			ETag, ChecksumCRC32 string
		}
	}
	if err := xml.Unmarshal(r.body, &list); err != nil || len(list.Part) == 0 {
		return refuse(http.StatusBadRequest, "MalformedXML", "the list of parts is invalid")
	}
	u := s.uploads[id]
	size := len(u.parts[list.Part[0].PartNumber].data)
	data := make([]byte, 0, size*len(list.Part))
	for i, named := range list.Part {
		p, found := u.parts[named.PartNumber]
		switch last := i == len(list.Part)-1; {
		case !found || p.etag != named.ETag || p.crc != "" && p.crc != named.ChecksumCRC32:
			return refuse(http.StatusBadRequest, "InvalidPart", "no such part")
		case i > 0 && named.PartNumber <= list.Part[i-1].PartNumber:
			return refuse(http.StatusBadRequest, "InvalidPartOrder", "the parts are out of order")
		case !last && len(p.data) < minPartBytes:
			return refuse(http.StatusBadRequest, "EntityTooSmall", "a part is too small")
		case s.provider.EqualParts && (len(p.data) > size || !last && len(p.data) < size):
			return refuse(http.StatusBadRequest, "InvalidPart", "the parts differ in size")
		}
		data = append(data, p.data...)
	}
	etag := fmt.Sprintf(`"%x-%d"`, md5.Sum(r.body), len(list.Part))
	s.store(u.key, data, etag, u.header)
	delete(s.uploads, id)
	return document(struct {
		XMLName xml.Name `xml:"CompleteMultipartUploadResult"`
		ETag    string
	}{ETag: etag})
}
