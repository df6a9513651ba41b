package s3

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"mime"
	"mime/multipart"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/versity/versitygw/auth"
	"github.com/versity/versitygw/s3api/middlewares"
	"github.com/versity/versitygw/s3api/utils"
	"github.com/versity/versitygw/s3err"
	"github.com/versity/versitygw/s3response"

	"github.com/underlay/underlay/feature/s3/buckets"
)

const (
	// nameVariable in a field of a form stands for the name of the uploaded file.
	nameVariable = "${filename}"
	// maxFields bounds the fields of a form, which are read before it is authorized. AWS allows 20 KB.
	maxFields     = 64 << 10
	signatureTime = "20060102T150405Z"
)

// readForm reads the fields of a form upload, and returns the new length of the body. It leaves
// other requests alone.
func (c *call) readForm() (length int64, _ s3err.S3Error) {
	length = c.r.ContentLength
	if c.r.Method != http.MethodPost || c.Target(c.r) != "bucket" || c.fast.QueryArgs().Has("delete") {
		return length, nil
	}
	kind, params, _ := mime.ParseMediaType(c.r.Header.Get("Content-Type"))
	if length <= 0 || kind != "multipart/form-data" { // versitygw refuses it
		return length, nil
	}
	head, grown, refused := c.expandForm(params["boundary"])
	if refused != nil {
		return 0, refused
	}
	length += grown
	c.form = make(map[string]string)
	seen, err := parseForm(head, params["boundary"], length)
	if errors.Is(err, s3err.GetAPIError(s3err.ErrMaxPostPreDataLengthExceeded)) {
		length -= int64(len(head))
		head, c.form = shortenForm(head, params["boundary"])
		length += int64(len(head))
		seen, err = parseForm(head, params["boundary"], length)
	}
	if err != nil {
		return 0, asS3Error(err)
	}
	maps.Copy(c.form, seen) // versitygw checks the signature of the policy that its own parser sees
	if c.form["awsaccesskeyid"] != "" && c.form["x-amz-algorithm"] == "" {
		return 0, refusal(http.StatusBadRequest, "InvalidRequest",
			"Forms need signature version 4. In boto3, use Config(signature_version='s3v4').")
	}
	c.adoptRegion(c.form["x-amz-credential"])
	c.body = body{from: io.MultiReader(bytes.NewReader(redate(head, seen)), c.body.from),
		left: maxDocument}
	return length, c.unpackFields(c.form)
}

// parseForm returns the fields that versitygw finds in the beginning of a form.
func parseForm(head []byte, boundary string, length int64) (map[string]string, error) {
	parser, err := utils.NewMultipartParser(bytes.NewReader(head), boundary, length)
	if err != nil {
		return nil, err
	}
	parsed, err := parser.Parse()
	if err != nil {
		return nil, err
	}
	return parsed.Fields, nil
}

// shortenForm returns the beginning of a form with only its key and its signature, and all its
// fields. versitygw reads only 20 KiB of fields. adjustForm gives it the others later.
func shortenForm(head []byte, boundary string) (short []byte, fields map[string]string) {
	fields, delimiter, count := make(map[string]string), "--"+boundary+"\r\n", 0
	form := multipart.NewReader(bytes.NewReader(head), boundary)
	for part, err := form.NextRawPart(); err == nil && !isFile(part); part, err = form.NextRawPart() {
		count++
		name := strings.ToLower(part.FormName())
		value, _ := io.ReadAll(part) // the next part fails too
		if _, signs := amzName(name); signs || name == "key" || name == "policy" {
			short = fmt.Appendf(short, "%sContent-Disposition: form-data; name=%q\r\n\r\n%s\r\n",
				delimiter, name, value)
		}
		if earlier, repeated := fields[name]; repeated && strings.HasPrefix(name, metaPrefix) {
			value = append([]byte(earlier+","), value...)
		}
		fields[name] = string(value)
	}
	pieces := bytes.SplitN(head, []byte(delimiter), count+2) // with the text before the first field
	return slices.Concat(short, []byte(delimiter), pieces[len(pieces)-1]), fields
}

func isFile(part *multipart.Part) bool {
	return part.FileName() != "" || strings.EqualFold(part.FormName(), "file")
}

// expandForm reads a form into the beginning of its file, and replaces nameVariable in the fields.
// versitygw then checks the policy against the result, as S3 does.
func (c *call) expandForm(boundary string) (head []byte, grown int64, _ s3err.S3Error) {
	var read bytes.Buffer
	form := multipart.NewReader(io.TeeReader(io.LimitReader(&c.body, maxFields), &read), boundary)
	name, uses := "", 0
	part, err := form.NextRawPart()
	for ; err == nil; part, err = form.NextRawPart() {
		if isFile(part) {
			name = part.FileName()
			break
		}
		value, _ := io.ReadAll(part) // the next part fails too
		uses += bytes.Count(value, []byte(nameVariable))
	}
	name = name[strings.LastIndex(name, `\`)+1:]
	switch {
	case c.body.err != nil:
		return nil, 0, c.body.err
	case uses*len(name) > maxFields, err != nil && read.Len() == maxFields:
		return nil, 0, errTooLarge()
	}
	head = bytes.Replace(read.Bytes(), []byte(nameVariable), []byte(name), uses) // not in the file
	return head, int64(len(head) - read.Len()), nil
}

// redate gives a form the current date. versitygw refuses a form a week after its date, although
// its policy says how long it is valid. The signature covers only that policy.
func redate(head []byte, fields map[string]string) []byte {
	date, uses := fields["x-amz-date"], 0
	if _, err := time.Parse(signatureTime, date); err != nil || len(date) != len(signatureTime) {
		return head
	}
	for _, value := range fields {
		uses += strings.Count("\n"+value, "\n"+date)
	}
	now := time.Now().UTC().Format(signatureTime)
	return bytes.Replace(head, []byte("\n"+date), []byte("\n"+now), uses) // not in the file
}

// formFields returns the fields of a form upload by their lowercase names; nil for other requests,
// and until versitygw has checked the form's signature.
func (c *call) formFields() map[string]string {
	form, _ := utils.ContextKeyObjectPostResult.Get(c.fiberCtx).(middlewares.PostObjectResult)
	return form.Fields
}

// adjustForm undoes redate and shortenForm, and adjusts the fields that versitygw would refuse.
// versitygw has checked the form's signature, but not yet its fields.
func (c *call) adjustForm(b *buckets.Bucket) error {
	fields := c.formFields()
	clear(fields)
	maps.Copy(fields, c.form)
	maps.DeleteFunc(fields, func(name, value string) bool {
		return strings.HasPrefix(name, strings.ToLower(encryptionHeader)) ||
			value == "" && slices.Contains(strings.Fields(lockNames), name)
	})
	if tags, has := fields["tagging"]; has {
		fields["tagging"] = string(withTagValues([]byte(tags)))
	}
	if maps.Equal(fields, c.form) || c.isAnonymous() {
		return nil
	}
	// The policy has conditions on the original fields, so versitygw gets one for only the size.
	policy, err := auth.ParsePOSTPolicyBase64(c.form["policy"])
	if err != nil {
		return err
	}
	err = policy.Evaluate(auth.PostPolicyEvalInput{Bucket: b.Name, Key: c.form["key"], Fields: c.form})
	if err != nil {
		return err
	}
	least, most := policy.ContentLengthRange()
	conditions := []any{map[string]string{"bucket": b.Name},
		[]any{"content-length-range", least, min(most, maxContent)}}
	for name := range fields {
		conditions = append(conditions, []string{"starts-with", "$" + name, ""})
	}
	document, err := json.Marshal(map[string]any{"conditions": conditions,
		"expiration": time.Now().UTC().Add(time.Hour).Format(time.RFC3339)})
	if err != nil {
		return err
	}
	fields["policy"] = base64.StdEncoding.EncodeToString(document)
	return nil
}

// PutObject adds the fields that versitygw drops from a form.
func (s routedStore) PutObject(ctx context.Context, in s3response.PutObjectInput) (
	out s3response.PutObjectOutput, err error) {
	c := callOf(ctx)
	if c.formFields() == nil {
		return s.store.PutObject(ctx, in)
	}
	in.Tagging = new(c.r.Header.Get("X-Amz-Tagging"))
	in.ChecksumAlgorithm = types.ChecksumAlgorithm(
		strings.ToUpper(c.r.Header.Get("X-Amz-Checksum-Algorithm")))
	if err := utils.IsChecksumAlgorithmValid(in.ChecksumAlgorithm); err != nil {
		return out, err
	}
	if sum := c.form["content-md5"]; sum != "" {
		if in.Body, err = utils.NewHashReader(in.Body, sum, utils.HashTypeContentMD5); err != nil {
			return out, err
		}
	}
	return s.store.PutObject(ctx, in)
}
