package s3

import (
	"bytes"
	"io"
	"mime"
	"mime/multipart"
	"net/http"
	"strings"

	"github.com/versity/versitygw/s3api/middlewares"
	"github.com/versity/versitygw/s3api/utils"
	"github.com/versity/versitygw/s3err"
)

// nameVariable in a field of a form stands for the name of the uploaded file.
const nameVariable = "${filename}"

// maxFields bounds the fields of a form, which are read before it is authorized. AWS allows 20 KB.
const maxFields = 64 << 10

// expandForm replaces nameVariable in a form upload, and returns the new length of the body. The
// library then checks the policy against the result, as S3 does. Malformed forms are left to it.
func (c *call) expandForm() (length int64, _ s3err.S3Error) {
	length = c.r.ContentLength
	if c.r.Method != http.MethodPost || length <= 0 || c.Target(c.r) != "bucket" {
		return length, nil
	}
	_, params, _ := mime.ParseMediaType(c.r.Header.Get("Content-Type"))
	var read bytes.Buffer
	form := multipart.NewReader(io.TeeReader(io.LimitReader(&c.body, maxFields), &read),
		params["boundary"])
	name, uses, fields := "", 0, make(map[string]bool)
	for part, err := form.NextRawPart(); err == nil; part, err = form.NextRawPart() {
		field := strings.ToLower(part.FormName())
		name = part.FileName()
		if name != "" || field == "file" {
			break
		}
		value, _ := io.ReadAll(part) // the next part fails too
		uses += bytes.Count(value, []byte(nameVariable))
		fields[field] = true
	}
	name = name[strings.LastIndex(name, `\`)+1:]
	switch {
	case c.body.err != nil:
		return 0, c.body.err
	case uses*len(name) > maxFields, uses > 0 && read.Len() == maxFields:
		return 0, errTooLarge()
	case fields["awsaccesskeyid"] && !fields["x-amz-algorithm"]:
		return 0, refusal(http.StatusBadRequest, "InvalidRequest",
			"Forms need signature version 4. In boto3, use Config(signature_version='s3v4').")
	}
	head := bytes.Replace(read.Bytes(), []byte(nameVariable), []byte(name), uses) // not in the file
	c.body = body{from: io.MultiReader(bytes.NewReader(head), c.body.from), left: maxDocument}
	return length + int64(len(head)-read.Len()), nil
}

// formFields returns the fields of a form upload by their lowercase names; nil for other requests.
func (c *call) formFields() map[string]string {
	form, _ := utils.ContextKeyObjectPostResult.Get(c.routed).(middlewares.PostObjectResult)
	return form.Fields
}
