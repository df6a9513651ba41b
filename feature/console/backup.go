package console

import (
	"context"
	"slices"
	"strings"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/human"
)

const backupRoot = adminRoot + "/backup"

// Backups starts backups of the cluster and reports their status. backups.Backups implements it.
type Backups interface {
	Status(ctx context.Context) (api.Backups, error)
	StartBackup(ctx context.Context) error
}

// backupData is the input of the template for the backup card, a section of the Admin page.
type backupData struct {
	api.Backups
	Fault         string // the error of reading the backup status, if any
	OnOtherPeer   bool   // this peer has no backup destination, but another peer has one
	NoDestination bool   // no responding peer has a backup destination
	Warnings      []string
}

// readBackups returns the data of the backup card; the route must have loaded the overview. The
// card shows any error, so that the rest of the Admin page stays usable.
func (pg *adminPages) readBackups(c *call) backupData {
	status, err := pg.backups.Status(c.ctx)
	if err != nil {
		return backupData{Fault: err.Error()}
	}
	d := backupData{Backups: status}
	if all := c.cluster.Backup; all != nil && status.To == "" {
		d.OnOtherPeer, d.NoDestination = all.Destination, !all.Destination
	}
	if j := status.Job; j != nil && j.Warning != "" {
		sameDisk := human.SameDiskWarning(status.OwnDisk) // the card's first line has it
		d.Warnings = slices.DeleteFunc(strings.Split(j.Warning, "\n"),
			func(line string) bool { return sameDisk != "" && strings.HasSuffix(line, sameDisk) })
	}
	for _, a := range c.cluster.Alerts {
		if a.Kind == api.AlertSecret { // the configured secret could not decrypt a backup
			d.Warnings = append(d.Warnings, a.Text+" "+a.Repair)
		}
	}
	return d
}

// backupLine returns the overview's line about backups. An alert about them replaces it, except for
// the warning that no alert has.
func backupLine(o api.Overview) string {
	switch {
	case !slices.ContainsFunc(o.Alerts, func(a api.Alert) bool { return a.Kind == api.AlertBackup }):
		return human.Backup(o)
	case o.Backup != nil && o.Backup.OwnDisk != "":
		return "The backups are " + human.SameDiskWarning(o.Backup.OwnDisk)
	}
	return ""
}

// backupPage renders only the backup card. The Admin page polls it, which is cheaper than reloading
// the whole page.
func (pg *adminPages) backupPage(c *call) error {
	return c.show("backup", "Admin", pg.readBackups(c))
}

// startBackup starts a backup of the state and all content. The Admin page shows the progress.
func (pg *adminPages) startBackup(c *call) error {
	if err := pg.backups.StartBackup(c.ctx); err != nil {
		return err
	}
	return c.seeOther(adminRoot + "#backup")
}
