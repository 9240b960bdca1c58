package sample

import (
	"testing"

	"github.com/redoubtdb/redoubt/internal/resp/respreply"
)

func TestSameDocuments(t *testing.T) {
	for pair, want := range map[[2]string]bool{
		{`{"a":1,"b":1.50}`, `{"b":1.5,"a":1}`}: true, {`[0.3]`, `[0.300048828125]`}: true,
		{`{"a":0.3}`, `{"a":0.3001}`}: false, {`[1000]`, `[1001]`}: false, {`{"a":1}`, `{"b":1}`}: false, {`[1,2]`, `[2,1]`}: false,
	} {
		if got := sameReply("JSON.GET", respreply.Reply{Text: []byte(pair[0])}, respreply.Reply{Text: []byte(pair[1])}); got != want {
			t.Errorf("%s: %v", pair, got)
		}
	}
}
