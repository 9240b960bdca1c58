package mems3

import (
	"testing"

	"github.com/redoubtdb/redoubt/s3segments/storetest"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
)

func TestConformance(t *testing.T) {
	f := fabric.New(1)
	defer f.Close()
	storetest.Run(t, new(Server).Config(f.Host("client"), ""))
}
