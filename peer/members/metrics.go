package members

import (
	"context"
	"encoding/json"
	"slices"
	"strconv"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"
)

// LastKnown describes a member from its latest hello. If the member has sent no hello since this
// peer started, only the name is set.
func (m *Membership) LastKnown(ctx context.Context, id peer.ID) clusterapi.PinInfoShort {
	c := m.Contacts.get(id)
	if !c.known() {
		// If the names cannot be read, the member's name stays empty.
		names, _ := m.MemberNames(ctx)
		c.Name = names[id]
	}
	return clusterapi.PinInfoShort{PeerName: c.Name, IPFS: c.Node, IPFSAddresses: c.NodeAddrs}
}

// MetricNames lists the names of the members' metrics. A metric is a fact from a hello, in the
// format of IPFS Cluster's REST API.
func (m *Membership) MetricNames(ctx context.Context) []string {
	var names []string
	_, hellos := m.memberHellos(ctx)
	for _, s := range hellos {
		for _, metric := range s.metrics("") {
			names = append(names, metric.Name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// LatestMetrics returns the named metric of each member whose latest hello has not expired.
func (m *Membership) LatestMetrics(ctx context.Context, name string) []clusterapi.Metric {
	found := []clusterapi.Metric{}
	ids, hellos := m.memberHellos(ctx)
	for i, s := range hellos {
		for _, metric := range s.metrics(ids[i]) {
			if metric.Name == name && time.Now().Before(s.expiry()) {
				found = append(found, metric)
			}
		}
	}
	return found
}

// pingMetric is the name of IPFS Cluster's liveness metric. The metric's value identifies the
// member's IPFS node.
const pingMetric = "ping"

// metrics converts a hello to the metrics of IPFS Cluster.
func (h receivedHello) metrics(id peer.ID) []clusterapi.Metric {
	c := h.Capacity
	all := []clusterapi.Metric{
		{Name: pingMetric, Value: h.pingValue()},
		// FreeSpace fits into an int64, because no real disk has 2^63 bytes.
		{Name: "freespace", Value: strconv.FormatUint(c.FreeSpace, 10), Weight: int64(c.FreeSpace)},
		{Name: "pinqueue", Value: strconv.Itoa(c.Queue), Weight: -int64(c.Queue)},
	}
	for tag, value := range c.Tags {
		all = append(all, clusterapi.Metric{Name: "tag:" + tag, Value: value, Partitionable: true})
	}
	for i := range all {
		all[i].Peer = id
		all[i].Valid = true
		all[i].ReceivedAt = h.received.UnixNano()
		all[i].Expire = h.expiry().UnixNano()
	}
	return all
}

func (h receivedHello) pingValue() string {
	value, err := json.Marshal(struct {
		Name  string                 `json:"peer_name"`
		Node  peer.ID                `json:"ipfs_id"`
		Addrs []clusterapi.Multiaddr `json:"ipfs_addresses"`
	}{h.Name, h.Node, h.NodeAddrs})
	if err != nil {
		return ""
	}
	return string(value)
}

// Alerts lists the members without a recent hello, latest first.
func (m *Membership) Alerts() []clusterapi.Alert {
	return alertsOf(m.memberHellos(context.Background()))
}

func alertsOf(ids []peer.ID, hellos []receivedHello) []clusterapi.Alert {
	alerts := []clusterapi.Alert{}
	for i, s := range hellos {
		if time.Now().After(s.expiry()) {
			alerts = append(alerts, clusterapi.Alert{Metric: s.metrics(ids[i])[0], TriggeredAt: s.expiry()})
		}
	}
	slices.SortFunc(alerts, func(a, b clusterapi.Alert) int {
		return b.TriggeredAt.Compare(a.TriggeredAt)
	})
	return alerts
}
