package week

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"sync"

	"github.com/aws/aws-sdk-go-v2/service/s3"
)

// races are conditional S3 writes to one key, through all peers at once.
type races struct {
	stateless
	a *account
}

func newRaces(a *account) feature { return &races{a: a} }

func (f *races) steps() []step { return []step{{2, f.play}} }

// play lets all peers create one key, and then replace the winner's version.
func (f *races) play() {
	a := f.a
	if a.tight() {
		return
	}
	b := a.createBucket("race", false)
	in := s3.PutObjectInput{Bucket: &b.name, Key: new("key"), IfNoneMatch: new("*")}
	if winner := f.race(in, "create"); winner != nil {
		in.IfNoneMatch = nil
		in.IfMatch = new(versionOf(winner).etag)
		f.race(in, "replace")
	}
	// Writes with an unknown outcome cannot meet their condition after this one.
	last := a.newFile([]byte("the end of " + b.name))
	a.insist("put "+b.name+"/key "+last.cid, func(p peer) error {
		return errorOf(p.s3.PutObject(p.ctx,
			&s3.PutObjectInput{Bucket: in.Bucket, Key: in.Key, Body: bytes.NewReader(last.data)}))
	})
	b.keys[*in.Key] = history{versionOf(last)}
	a.removeBucket(b)
}

// race sends a write through each peer, and returns the content of the acknowledged one. There may
// be none only if some outcome is unknown, or no peer has accepted a write at all.
func (f *races) race(in s3.PutObjectInput, verb string) (winner *content) {
	a := f.a
	what := fmt.Sprint("race-to-", verb, " ", *in.Bucket)
	files := make([]*content, len(a.clients))
	results := make([]error, len(a.clients))
	ctx, cancel := context.WithTimeout(a.ctx, waitTimeout)
	defer cancel()
	var writers sync.WaitGroup
	for i, p := range a.clients {
		files[i] = a.newFile([]byte(what + " through " + p.Name))
		own := in
		own.Body = bytes.NewReader(files[i].data)
		writers.Go(func() { _, results[i] = p.s3.PutObject(ctx, &own) })
	}
	writers.Wait()
	a.journal.count(what)
	outcomes := make(map[outcome]int)
	for i, err := range results {
		o := outcomeOf(err)
		outcomes[o]++
		a.notef("%s %s through %s: %s: %v", what, files[i], a.clients[i].Name, o, err)
		lost := statusOf(err) == http.StatusPreconditionFailed || statusOf(err) == http.StatusConflict
		switch {
		case o == acknowledged:
			winner = files[i]
		case o == overQuota, o == refused && !lost:
			a.failf("%s through %s: want success, 409 or 412, got %v", what, a.clients[i].Name, err)
		}
	}
	won := outcomes[acknowledged]
	if won > 1 || won+outcomes[unknown] == 0 && outcomes[refused] > 0 {
		a.failf("%s: want one winner, got %v", what, outcomes)
	}
	if winner != nil {
		a.expectBytes("the winner of "+what, winner, getObject(*in.Bucket, *in.Key))
	}
	return winner
}
