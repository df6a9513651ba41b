package s3

import (
	"cmp"
	"encoding/xml"
	"net/http"

	"github.com/versity/versitygw/auth"
	"github.com/versity/versitygw/s3err"

	"github.com/underlay/underlay/feature/s3/buckets"
)

// In S3's words, a private bucket or object is one with the server-side encryption AES256.

const (
	encryptionHeader = "X-Amz-Server-Side-Encryption"
	aes256           = "AES256"

	defaultEncryption = `<ServerSideEncryptionConfiguration ` +
		`xmlns="http://s3.amazonaws.com/doc/2006-03-01/"><Rule><ApplyServerSideEncryptionByDefault>` +
		`<SSEAlgorithm>AES256</SSEAlgorithm></ApplyServerSideEncryptionByDefault>` +
		`<BucketKeyEnabled>false</BucketKeyEnabled></Rule></ServerSideEncryptionConfiguration>`
)

func errOtherEncryption() s3err.APIError {
	return refusal(http.StatusNotImplemented, "NotImplemented",
		"The only server-side encryption is AES256, with keys that the cluster keeps.")
}

// wantsEncryption reports whether an upload asks for a private object.
func (c *call) wantsEncryption() (bool, error) {
	for _, suffix := range []string{"-Aws-Kms-Key-Id", "-Context", "-Customer-Algorithm",
		"-Customer-Key", "-Customer-Key-Md5"} {
		if c.r.Header.Get(encryptionHeader+suffix) != "" {
			return false, errOtherEncryption()
		}
	}
	wanted := c.r.Header.Values(encryptionHeader)
	for _, algorithm := range wanted {
		if algorithm != aes256 && algorithm != "" {
			return false, errOtherEncryption()
		}
	}
	return cmp.Or(wanted...) != "", nil
}

// checkEncryptionOf refuses a later request of an upload if it asks for encryption that the upload
// does not have.
func (c *call) checkEncryptionOf(b *buckets.Bucket, u buckets.Upload) error {
	wanted, err := c.wantsEncryption()
	if wanted && !b.IsPrivate() && !u.Object.StaysPrivate {
		return refusal(http.StatusBadRequest, "InvalidArgument",
			"The upload began without encryption. Ask for it in CreateMultipartUpload.")
	}
	return err
}

// setEncryptionHeader tells the client that content is private.
func (c *call) setEncryptionHeader(content buckets.Content) {
	if content.IsPrivate() {
		c.fast.Response.Header.Set(encryptionHeader, aes256)
	}
}

// privacySetting returns the encryption or the public access block, whichever the request is for.
func (c *call) privacySetting() customSetting {
	if !c.fast.QueryArgs().Has("encryption") {
		return c.accessBlock()
	}
	return customSetting{
		readAction:  auth.GetEncryptionConfigurationAction,
		writeAction: auth.PutEncryptionConfigurationAction,
		get:         encryptionOf, put: c.putEncryption,
		// As in S3, a bucket does not lose its encryption. That would publish its objects.
		remove: func(b *buckets.Bucket) error { return putDocument(&c.fast, b.Name, docEncryption, "") },
	}
}

func encryptionOf(b *buckets.Bucket) (string, error) {
	if !b.IsPrivate() {
		return "", refusal(http.StatusNotFound, "ServerSideEncryptionConfigurationNotFoundError",
			"The bucket is on IPFS, so its objects are not encrypted.")
	}
	return cmp.Or(b.Documents[docEncryption], defaultEncryption), nil
}

// putEncryption makes an empty bucket private. It accepts the elements about keys of KMS and of
// customers that make no difference without such keys.
func (c *call) putEncryption(b *buckets.Bucket, document []byte) error {
	known := schema{"": "Rule",
		"Rule":                               "ApplyServerSideEncryptionByDefault BucketKeyEnabled BlockedEncryptionTypes",
		"ApplyServerSideEncryptionByDefault": "SSEAlgorithm KMSMasterKeyID",
		"BlockedEncryptionTypes":             "EncryptionType*"}
	if err := known.check(document); err != nil {
		return err
	}
	var asked struct {
		Algorithm string `xml:"Rule>ApplyServerSideEncryptionByDefault>SSEAlgorithm"`
		KMSKey    string `xml:"Rule>ApplyServerSideEncryptionByDefault>KMSMasterKeyID"`
	}
	if xml.Unmarshal(document, &asked) != nil || asked.Algorithm == "" {
		return errXML("The rule needs the SSEAlgorithm AES256")
	}
	if asked.Algorithm != aes256 || asked.KMSKey != "" {
		return errOtherEncryption()
	}
	return b.Change(c.ctx, func(s *buckets.Settings) error {
		s.Kind, s.Documents[docEncryption] = buckets.Private, string(document)
		return nil
	})
}
