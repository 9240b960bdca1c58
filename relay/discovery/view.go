// Package discovery finds a shard's primary for a sidecar, which has node addresses but no access to etcd.
//
// The sidecar keeps a watch open to every node. After the hello (channel.Passed.Watch), the node sends its View as a
// line of JSON at every change, and at least once a second. The primary is the node that says it leads the highest
// epoch. So a new primary announces itself, and a failover waits for no timeout on the old one. A wrong choice is
// safe: a deposed primary is fenced as it is for any client.
//
// The configured addresses are seeds. They decide which cluster is meant, and are resolved and watched until every
// address that the nodes announce has answered. An announced address is ignored once another cluster answers there.
//
// While a standalone cluster has no known primary, the sidecar sends PING through each seed that forwards clients to the
// primary (View.Forwards). If that keeps working, only the sidecar is cut off, and new clients take that detour.
//
// In cluster mode, a View also names the node's shard, and has a Directory of all shards. Each shard is then tracked as
// above, from its own nodes' answers only, and the directories give it further seeds.
package discovery

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/relay"
	"github.com/redoubtdb/redoubt/relay/channel"
)

const (
	heartbeat = time.Second
	// silence is how long either side of a watch waits for the other.
	silence = 5 * time.Second
	// maxView is the longest line of a watch, in bytes.
	maxView = 4 << 20
)

// Cluster identifies one shard of a cluster.
type Cluster struct {
	Name string `json:"name"`
	ID   string `json:"id"` // a recovery may change it; "": the node has not reached etcd yet
	// Shard is 0 unless the view has a Directory.
	Shard int `json:"shard,omitempty"`
}

// View is what a node tells a sidecar. Different versions must agree on it.
type View struct {
	Cluster Cluster  `json:"cluster"`
	Leads   int64    `json:"leads,omitempty"` // the epoch for which this port takes clients; 0: none
	Nodes   []string `json:"nodes"`           // announced addresses, plain or TLS like this port
	// Directory answers channel.Passed.Directory in cluster mode. A line leaves it out if it has not changed.
	Directory *Directory `json:"directory,omitempty"`
	// Forwards says that this port forwards ordinary clients to the primary. A reader port does not, and an older
	// version does not say.
	Forwards bool `json:"forwards,omitempty"`
}

func (v View) equal(o View) bool {
	return v.Cluster == o.Cluster && v.Leads == o.Leads && v.Forwards == o.Forwards && slices.Equal(v.Nodes, o.Nodes) && v.Directory.equal(o.Directory)
}

// Serve is the node's side of a watch, after the hello. It calls view whenever changes wakes it, and closes nc.
// Once allowed returns false, it sends nothing more and ends within a heartbeat.
func Serve(ctx context.Context, nc net.Conn, changes *relay.Shard, allowed func() bool, view func() View) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var reading sync.WaitGroup
	defer reading.Wait()
	defer nc.Close()
	if err := cmp.Or(channel.Answer(nc, ""), nc.SetReadDeadline(time.Time{})); err != nil {
		return err
	}
	reading.Go(func() {
		_, _ = nc.Read(make([]byte, 1)) // the sidecar sends nothing more
		cancel()
	})
	var listed *Directory
	for out := json.NewEncoder(nc); ctx.Err() == nil; {
		sent := view()
		if !allowed() {
			break
		}
		line := sent
		if line.Directory.equal(listed) {
			line.Directory = nil
		}
		listed = sent.Directory
		if err := cmp.Or(nc.SetWriteDeadline(time.Now().Add(silence)), out.Encode(line)); err != nil {
			return err
		}
		beat, stop := context.WithTimeout(ctx, heartbeat)
		_ = changes.Until(beat, func() bool { return !view().equal(sent) })
		stop()
	}
	return nil
}

// readViews is the sidecar's side of a watch. It always ends with an error.
func readViews(nc net.Conn, directory bool, each func(View)) error {
	hello := channel.Passed{Watch: true, Directory: directory, Epoch: channel.NoTerm, Client: nc.LocalAddr().String(), Local: nc.RemoteAddr().String()}
	if err := cmp.Or(nc.SetDeadline(time.Now().Add(silence)), channel.Pass(nc, hello)); err != nil {
		return err
	}
	lines := bufio.NewScanner(nc)
	lines.Buffer(nil, maxView)
	var listed *Directory
	for lines.Scan() {
		var v View
		if err := cmp.Or(json.Unmarshal(lines.Bytes(), &v), nc.SetDeadline(time.Now().Add(silence))); err != nil {
			return err
		}
		listed = cmp.Or(v.Directory, listed)
		v.Directory = listed
		each(v)
	}
	return cmp.Or(lines.Err(), io.EOF)
}
