package s3

import (
	"bytes"
	"context"
	"io"
	"maps"
	"mime"
	"mime/multipart"
	"net/http"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/versity/versitygw/s3api/middlewares"
	"github.com/versity/versitygw/s3api/utils"
	"github.com/versity/versitygw/s3err"
	"github.com/versity/versitygw/s3response"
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
	// versitygw checks the form's policy against the result of its own parser.
	parser, err := utils.NewMultipartParser(bytes.NewReader(head), params["boundary"], length)
	if err != nil {
		return 0, asS3Error(err)
	}
	parsed, err := parser.Parse()
	if err != nil {
		return 0, asS3Error(err)
	}
	c.form = parsed.Fields
	if c.form["awsaccesskeyid"] != "" && c.form["x-amz-algorithm"] == "" {
		return 0, refusal(http.StatusBadRequest, "InvalidRequest",
			"Forms need signature version 4. In boto3, use Config(signature_version='s3v4').")
	}
	c.adoptRegion(c.form["x-amz-credential"])
	c.body = body{from: io.MultiReader(bytes.NewReader(redate(head, c.form)), c.body.from),
		left: maxDocument}
	return length, c.unpackFields(c.form)
}

// expandForm reads a form into the beginning of its file, and replaces nameVariable in the fields.
// versitygw then checks the policy against the result, as S3 does.
func (c *call) expandForm(boundary string) (head []byte, grown int64, _ s3err.S3Error) {
	var read bytes.Buffer
	form := multipart.NewReader(io.TeeReader(io.LimitReader(&c.body, maxFields), &read), boundary)
	name, uses := "", 0
	part, err := form.NextRawPart()
	for ; err == nil; part, err = form.NextRawPart() {
		name = part.FileName()
		if name != "" || strings.EqualFold(part.FormName(), "file") {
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

// redate gives a form the current date. versitygw refuses a form an hour after its date, although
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

// formStore is store with the steps that versitygw leaves out for forms.
type formStore struct{ store }

// GetBucketAcl undoes redate. versitygw calls it after it has checked a form's signature, and
// before it checks the fields against the form's policy.
func (s formStore) GetBucketAcl(ctx context.Context, in *s3.GetBucketAclInput) ([]byte, error) {
	c := callOf(ctx)
	if fields := c.formFields(); fields != nil {
		clear(fields)
		maps.Copy(fields, c.form)
	}
	return s.store.GetBucketAcl(ctx, in)
}

// PutObject adds the fields that versitygw drops from a form.
func (s formStore) PutObject(ctx context.Context, in s3response.PutObjectInput) (
	out s3response.PutObjectOutput, err error) {
	c := callOf(ctx)
	if c.formFields() == nil {
		return s.store.PutObject(ctx, in)
	}
	lock, err := utils.ParsObjectLockHdrs(c.fiberCtx)
	if err != nil {
		return out, err
	}
	in.ObjectLockMode, in.ObjectLockRetainUntilDate = lock.ObjectLockMode, &lock.RetainUntilDate
	in.ObjectLockLegalHoldStatus = lock.LegalHoldStatus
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
