package importer

import (
	"context"

	"github.com/redoubtdb/redoubt/internal/app/importer/wire"
)

// TakeOver reports whether an import is under way, without asking a source. It fences the last
// importer, so that no late word of that one opens the cluster after the answer.
func TakeOver(ctx context.Context, target Server) (underWay bool, _ error) {
	conn, err := target.connect(ctx)
	if err != nil {
		return false, atTarget(err)
	}
	defer conn.Close()
	if _, err = conn.Do("IMPORT", "RESUME"); wire.Code(err) == "NOIMPORT" {
		return false, nil
	}
	return err == nil, atTarget(err)
}
