package backup_test

import (
	"bytes"
	"reflect"
	"testing"

	"github.com/underlay/underlay/peer/pins/backup"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/pintest"
)

func TestBackupKeepsEveryFieldOfAPin(t *testing.T) {
	saved := backup.Pin{Pin: pintest.Filled(t, 1),
		Claims: []backup.Claim{{Owner: "user ann", Pin: new(pintest.Filled(t, 2))}}}
	saved.Claims[0].Pin.Cid = saved.Cid
	var file bytes.Buffer
	testkit.Must(t, backup.Write(&file, backup.Source{
		Values: func(func(backup.Value) error) error { return nil },
		Pins:   func(write func(backup.Pin) error) error { return write(saved) }}))
	var restored []backup.Pin
	_, err := backup.Read(&file, backup.Visitor{Pin: func(p backup.Pin) error {
		restored = append(restored, p)
		return nil
	}})
	if err != nil || !reflect.DeepEqual(restored, []backup.Pin{saved}) {
		t.Errorf("restored %#v, %v, want %#v", restored, err, saved)
	}
}
