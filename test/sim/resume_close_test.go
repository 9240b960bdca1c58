package sim

import (
	"fmt"
	"io"
	"net"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
)

// A client that gets no reply to a committed write repeats it, or never learns of the job that it has popped.
func TestClosedConnectionsLoseNoJob(t *testing.T) {
	for _, viaTakesOver := range []bool{false, true} {
		t.Run(fmt.Sprint("viaTakesOver=", viaTakesOver), func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) { runClosedConnections(t, viaTakesOver) })
		})
	}
}

func runClosedConnections(t *testing.T, viaTakesOver bool) {
	f := startForwarding(t, nil)
	connectAndSend := func(request string) net.Conn {
		nc, err := f.Admin.Network.DialContext(t.Context(), "tcp", f.via.PrimaryAddr)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { nc.Close() })
		if _, err := io.WriteString(nc, request+"\r\n"); err != nil {
			t.Fatal(err)
		}
		return nc
	}
	refused := f.connect("RPUSH refused a", "RPUSH half b", "RPUSH impatient c")
	f.Fabric.Add(fabric.Between(f.primary.ID, "", fabric.Drop)...)
	refused.Send("INCR n\r\nLPOP refused\r\nPUBLISH c x")
	half, impatient := connectAndSend("LPOP half"), connectAndSend("LPOP impatient")
	if err := half.(interface{ CloseWrite() error }).CloseWrite(); err != nil {
		t.Fatal(err)
	}
	time.Sleep(250 * time.Millisecond)
	impatient.Close()
	if viaTakesOver {
		f.crashFor(f.via, f.other)
	} else {
		f.crashFor(f.other, f.via)
	}

	for nc, want := range map[net.Conn]string{refused.Conn: ":1\r\n$1\r\na\r\n", half: "$1\r\nb\r\n"} {
		if got, err := io.ReadAll(nc); string(got) != want || err != nil {
			t.Errorf("got %q, %v, want %q", got, err, want)
		}
	}
	time.Sleep(lease)
	f.connect().Expect([2]string{"LLEN impatient", ":1"}, [2]string{"INCR n", ":2"})
	f.expectClosed("unlogged", 1)
	f.expectClosed("client_gone", 1)
}
