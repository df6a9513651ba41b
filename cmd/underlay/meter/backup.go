package meter

import (
	"math"
	"time"

	"github.com/underlay/underlay/api"
)

// WatchBackups adds the state of the backups, while it is known. It may be called once.
func (m *Meter) WatchBackups(health func() *api.BackupVitals, now func() time.Time) {
	m.Registry.MustRegister(m.fromDisk(func(to sink) {
		if b := health(); b != nil {
			to.backups(*b, now())
		}
	}))
}

func (to sink) backups(b api.BackupVitals, now time.Time) {
	age := math.Inf(1)
	if !b.Complete.IsZero() {
		age = max(0, now.Sub(b.Complete).Seconds())
	}
	to.gauge("underlay_backup_age_seconds", age,
		"Age of the cluster's last complete backup; +Inf without one.")
	to.flag("underlay_backup_destination", b.Destination, "1 if this peer has backup.to, else 0.")
	to.gauge("underlay_backup_interval_seconds", b.Every,
		"This peer's time between two backups; 0 without a destination or a schedule.")
	to.flag("underlay_backup_advancing", b.Advancing(now),
		"1 if a backup has recently made progress, and the previous one was complete, else 0.")
	to.flag("underlay_backup_failing", b.Failing, "1 if the last backup has failed, else 0.")
	to.gauge("underlay_backup_lost_items", float64(b.Lost),
		"Pins, trees of files and snapshots that cannot be restored, according to the last check.")
	to.flag("underlay_restore_filling", b.Filling,
		"1 while the holders fetch the content of a restore, else 0.")
}
