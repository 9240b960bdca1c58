package mems3

import (
	"testing"

	"github.com/redoubtdb/redoubt/internal/test/sim/fabric"
	"github.com/redoubtdb/redoubt/s3segments/storetest"
)

func TestConformance(t *testing.T) {
	f := fabric.New(1)
	defer f.Close()
	storetest.Run(t, new(Server).Config(f.Host("client"), ""))
}
