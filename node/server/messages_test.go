package server

import (
	"net"
	"testing"
	"testing/synctest"

	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/node/pubsub/broker"
	"github.com/redoubtdb/redoubt/test/bubble"
)

// An older replica would end its stream at a request, and writes alone cause none.
func TestAcknowledgementsAreRequestedOnDemand(t *testing.T) {
	for key, want := range map[string]string{"": "S0E", "key": "SA0AE"} {
		bubble.Test(t, func(t *testing.T) {
			s := servePipes(t)
			near, replica := net.Pipe()
			defer replica.Close()
			go s.tellMessages(near, broker.StreamRequest{Markers: true, AckKey: key})
			synctest.Wait()
			c := s.pipe()
			for _, request := range []string{"SET a 1", "SET b 2", "PUBLISH c m"} {
				ask(t, c, request)
			}
			s.engine.Acks.Poll(s.log.Committed())
			s.log.StepDown()

			rd, kinds := resp.NewReader(resp.Limits{}), ""
			for len(kinds) < len(want) {
				record, ok, err := rd.Next()
				if ok {
					kinds += string(record[1])
				} else if err != nil || rd.Fill(replica) != nil {
					break
				}
			}
			if kinds != want {
				t.Errorf("key %q: records %s, want %s", key, kinds, want)
			}
			synctest.Wait()
			if _, err := replica.Write(make([]byte, 8)); key != "" && err != nil {
				t.Errorf("an acknowledgement after the term: %v", err)
			}
		})
	}
}
