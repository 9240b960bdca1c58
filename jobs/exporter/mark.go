package exporter

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/redoubtdb/redoubt/jobs/exporter/translate"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/wal"
)

// markChannel is the pub/sub channel on which a replica publishes marks.
const markChannel = "__redoubt__:export"

// A mark says what a replica has, once it has applied the stream up to the mark.
type mark struct {
	History  string       `json:"history"` // the replication ID
	Cluster  string       `json:"cluster"`
	Shard    int          `json:"shard"`
	Target   string       `json:"target"`           // what the stream is translated for
	Repair   string       `json:"repair,omitempty"` // the shard's last one before the full sync
	Position wal.Position `json:"position"`
	Time     int64        `json:"time"` // of that entry or of the full sync, in Unix milliseconds
}

func (m mark) command() []byte {
	text, _ := json.Marshal(m) // of strings and numbers
	return translate.AppendCommand(nil, "PUBLISH", markChannel, string(text))
}

var errRepaired = errors.New("a repair has replaced the shard's data since the full sync; start the export again")

// checkRepair looks for the one change of a shard's data that is not in its log.
func (m mark) checkRepair(ctx context.Context, shard clusterlog.Shard) error {
	last, err := snapshots(shard).LastRepair(ctx)
	if last > m.Repair {
		return fmt.Errorf("%w (%s)", errRepaired, last)
	}
	return err
}
