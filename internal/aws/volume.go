package aws

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"net/url"
	"path"
	"strings"
	"time"

	"github.com/underlay/underlay/internal/syncs"
)

// deviceNames returns the names that EC2 recommends for volumes. Images reserve earlier ones for
// instance stores, even on machines that have none. The kernel uses other names.
func deviceNames() (names []string) {
	for letter := 'f'; letter <= 'p'; letter++ {
		names = append(names, "/dev/sd"+string(letter))
	}
	return names
}

// describedVolume is EC2's description of a volume.
type describedVolume struct {
	Status      string `xml:"status"`
	Snapshot    string `xml:"snapshotId"`
	Source      string `xml:"sourceVolumeId"`
	Attachments []struct {
		Instance string `xml:"instanceId"`
		Status   string `xml:"status"`
	} `xml:"attachmentSet>item"`
}

func (c *Cloud) describeVolume(ctx context.Context, volume string) (describedVolume, error) {
	var found struct {
		Volumes []describedVolume `xml:"volumeSet>item"`
	}
	if err := c.query(ctx, "ec2", ec2Version, "DescribeVolumes", url.Values{"VolumeId.1": {volume}},
		&found); err != nil {
		return describedVolume{}, fmt.Errorf("look up volume %s: %w", volume, err)
	}
	if len(found.Volumes) != 1 {
		return describedVolume{}, fmt.Errorf("look up volume %s: there are %d", volume,
			len(found.Volumes))
	}
	return found.Volumes[0], nil
}

// Origin returns the snapshot or the volume from which a volume was made, or "" if it was created
// empty. It needs ec2:DescribeVolumes.
func (c *Cloud) Origin(ctx context.Context, volume string) (string, error) {
	v, err := c.describeVolume(ctx, volume)
	return cmp.Or(v.Snapshot, v.Source), err
}

// Attach attaches a volume to this machine. If another machine has it, Attach waits until EC2 has
// released it, which happens when that machine is gone. It never detaches a volume. It calls report
// once for each reason to wait. It needs ec2:DescribeVolumes and ec2:AttachVolume, and gives up
// when ctx ends.
func (c *Cloud) Attach(ctx context.Context, volume string, report func(string)) error {
	me, err := c.Metadata(ctx, "instance-id")
	if err != nil {
		return err
	}
	for last := ""; ; {
		why, err := c.tryAttach(ctx, volume, me)
		if err != nil || why == "" {
			return err
		}
		if why != last {
			report(why)
			last = why
		}
		if !syncs.Sleep(ctx, c.interval) {
			return fmt.Errorf("attach %s: %w: %s", volume, ctx.Err(), why)
		}
	}
}

// tryAttach returns the reason to wait, or "" if the machine has the volume.
func (c *Cloud) tryAttach(ctx context.Context, volume, me string) (why string, err error) {
	v, err := c.describeVolume(ctx, volume)
	if err != nil {
		return "", err
	}
	for _, held := range v.Attachments {
		switch {
		case held.Instance == me && held.Status == "attached":
			return "", nil
		case held.Instance != me && held.Instance != "":
			return fmt.Sprintf("%s is still %s to %s", volume, held.Status, held.Instance), nil
		}
	}
	if v.Status != "available" {
		return fmt.Sprintf("%s is %s", volume, v.Status), nil
	}
	for _, name := range deviceNames() {
		err = c.query(ctx, "ec2", ec2Version, "AttachVolume", url.Values{"VolumeId": {volume},
			"InstanceId": {me}, "Device": {name}}, nil)
		if !isNameTaken(err) {
			break
		}
	}
	// The description may be older than an attachment, including this machine's own.
	if isFault(err, "VolumeInUse", "IncorrectState") {
		return fmt.Sprintf("%s cannot be attached now: %v", volume, err), nil
	}
	if err != nil {
		return "", fmt.Errorf("attach %s to %s: %w", volume, me, err)
	}
	return volume + " is being attached", nil
}

// isNameTaken reports whether EC2 has refused a device name. It documents a code for that, but
// mostly uses the one for all invalid values.
//
// Foreign text of EC2: only the message tells the invalid values apart.
func isNameTaken(err error) bool {
	return isFault(err, "InvalidDevice.InUse") ||
		isFault(err, "InvalidParameterValue") && strings.Contains(err.Error(), "already in use")
}

// AwaitDevice waits until the kernel has found an attached volume, and returns its device file.
// root is the machine's file system. It gives up when ctx ends.
func AwaitDevice(ctx context.Context, root fs.FS, volume string) (string, error) {
	for {
		if device := deviceOf(root, volume); device != "" {
			return device, nil
		}
		if !syncs.Sleep(ctx, 200*time.Millisecond) {
			return "", fmt.Errorf("find the device of %s: %w", volume, ctx.Err())
		}
	}
}

// deviceOf finds the disk by its serial number, which is the volume's name without the dash. The
// kernel numbers disks in the order in which it finds them.
func deviceOf(root fs.FS, volume string) string {
	serial := strings.ReplaceAll(volume, "-", "")
	link := "dev/disk/by-id/nvme-Amazon_Elastic_Block_Store_" + serial
	if _, err := fs.Stat(root, link); err == nil {
		return "/" + link
	}
	files, _ := fs.Glob(root, "sys/block/*/device/serial") // the pattern is well formed
	for _, file := range files {
		if got, err := fs.ReadFile(root, file); err == nil && strings.TrimSpace(string(got)) == serial {
			return "/dev/" + path.Base(path.Dir(path.Dir(file)))
		}
	}
	return ""
}
