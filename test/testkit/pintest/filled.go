package pintest

import (
	"fmt"
	"reflect"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"
)

// Fields returns the names of all fields of a pin, with those of its options.
func Fields() (names []string) {
	for _, f := range reflect.VisibleFields(reflect.TypeFor[clusterapi.Pin]()) {
		if !f.Anonymous {
			names = append(names, f.Name)
		}
	}
	return names
}

// Field returns the value of a pin's field.
func Field(pin clusterapi.Pin, name string) any {
	return reflect.ValueOf(pin).FieldByName(name).Interface()
}

// Filled returns the n-th pin in which every field is set, also one that IPFS Cluster adds later.
// Numbers and times grow with n, which starts at 1. All these pins are direct.
func Filled(t testing.TB, n int) (pin clusterapi.Pin) {
	t.Helper()
	for i, name := range Fields() {
		field := reflect.ValueOf(&pin).Elem().FieldByName(name)
		field.Set(reflect.ValueOf(valueLike(t, field.Interface(), 100*n+i)).Convert(field.Type()))
	}
	return pin
}

// valueLike returns the n-th value that converts to the type of zero.
func valueLike(t testing.TB, zero any, n int) any {
	t.Helper()
	switch zero.(type) {
	case int, uint64, clusterapi.PinDepth:
		return n
	case string:
		return fmt.Sprint("text ", n)
	case clusterapi.PinMode:
		return clusterapi.PinModeDirect
	case clusterapi.PinType:
		return clusterapi.DataType << (n / 100 % 4)
	case time.Time:
		return time.Unix(int64(4_000_000_000+n), 0).UTC()
	case map[string]string:
		return map[string]string{fmt.Sprint("key ", n): "value"}
	case []peer.ID:
		return []peer.ID{Peer(n)}
	case []clusterapi.Multiaddr:
		return []clusterapi.Multiaddr{mustOrigin(t, "/ip4/192.0.2.1/tcp/4001/p2p/"+Peer(n).String())}
	case clusterapi.Cid:
		return Cid(n)
	case *clusterapi.Cid:
		return new(Cid(n))
	}
	t.Fatalf("cannot fill a field of type %T; add the type here", zero)
	return nil
}
