package discovery

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"time"

	"github.com/redoubtdb/redoubt/relay/channel"
)

// Refer is an endpoint's side of a watch, after the hello. It forwards the views of the node that dial connects to, from
// which the sidecar learns the nodes' own ports. So the nodes decide whether sidecars are allowed. primaryPort is
// View.Forwards.
func Refer(ctx context.Context, sidecar net.Conn, hello channel.Passed, primaryPort bool, dial func(context.Context) (net.Conn, error)) error {
	dialing, cancel := context.WithTimeout(ctx, silence/2) // the sidecar must still be waiting for the reason
	defer cancel()
	node, err := dial(dialing)
	if err != nil {
		return errors.Join(err, channel.Answer(sidecar, "the endpoint reaches no node at the moment"))
	}
	defer node.Close()
	defer context.AfterFunc(ctx, func() { node.Close() })()
	answered := false
	err = readViews(node, hello.Directory, func(v View) {
		err := sidecar.SetWriteDeadline(time.Now().Add(silence))
		if !answered {
			answered, err = true, channel.Answer(sidecar, "")
		}
		v.Leads = 0 // this port takes no sidecar's clients
		v.Forwards = primaryPort
		if cmp.Or(err, json.NewEncoder(sidecar).Encode(v)) != nil {
			node.Close()
		}
	})
	switch {
	case answered:
		return err
	case errors.Is(err, io.EOF): // see Serve
		return channel.Answer(sidecar, "the node is stopping, or sidecar relays are disabled: set sidecar-relays to yes in the cluster's parameter group")
	}
	return errors.Join(err, channel.Answer(sidecar, "the endpoint cannot watch a node, which may be unavailable"))
}
