package restore

import "testing"

// Restored keys are indexed like any other write, on the primary and on the replica that succeeds it.
func TestSearchFindsRestoredKeys(t *testing.T) {
	inShard(t, func(t *testing.T, s *shard) {
		s.do("FT.CREATE hashes PREFIX 1 h: SCHEMA color TAG", "FT.CREATE documents ON JSON PREFIX 1 j: SCHEMA $.color AS color TAG",
			"HSET h:deleted color red", "HSET h:changed color red", `JSON.SET j:deleted $ {"color":"red"}`, `JSON.SET j:changed $ {"color":"red"}`)
		before := s.tail()
		s.do("DEL h:deleted j:deleted", "HSET h:changed color blue", `JSON.SET j:changed $.color "blue"`,
			"HSET h:new color blue", `JSON.SET j:new $ {"color":"blue"}`)
		want := func(red, blue int64) {
			t.Helper()
			for _, index := range []string{"hashes", "documents"} {
				for color, n := range map[string]int64{"red": red, "blue": blue} {
					if got := s.do("FT.SEARCH " + index + " @color:{" + color + "} NOCONTENT").At(0).Int(); got != n {
						t.Errorf("%s has %d %s keys, want %d", index, got, color, n)
					}
				}
			}
		}
		want(0, 2)
		s.restore(Request{AtSeq: before, Mode: Exact})
		want(2, 0)
		s.leader().Kill()
		s.StartAll()
		s.must(s.AwaitHealthy(t.Context()))
		want(2, 0)
	})
}

func TestRestoredIndexGetsNoDefaultsOfValkey(t *testing.T) {
	inShard(t, func(t *testing.T, s *shard) {
		s.do("FT.CREATE whole ON JSON SCHEMA $.t AS t TAG", "CONFIG SET module-dialect valkey", "FT.CREATE split ON JSON SCHEMA $.t AS t TAG",
			`JSON.SET k $ {"t":"x,y"}`, "FLUSHALL")
		s.restore(Request{BeforeFlush: true})
		for query, want := range map[string]int64{`whole @t:{x\,y}`: 1, "whole @t:{y}": 0, "split @t:{y}": 1} {
			if got := s.do("FT.SEARCH " + query).At(0).Int(); got != want {
				t.Errorf("%s finds %d keys, want %d", query, got, want)
			}
		}
	})
}
