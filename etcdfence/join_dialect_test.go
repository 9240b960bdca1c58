package etcdfence

import "testing"

func TestNewShardNeedsTheSameDialect(t *testing.T) {
	for _, own := range []bool{false, true} {
		for _, others := range []bool{false, true} {
			err := checkParameters(NodeInfo{Role: "primary", Dialect: NodeDialect{Valkey: own}}, []NodeInfo{{Dialect: NodeDialect{Valkey: others}}})
			if (err == nil) != (own == others) {
				t.Errorf("valkey %v, joining valkey %v: %v", own, others, err)
			}
		}
	}
}
