package changes

import (
	"testing"

	"github.com/redoubtdb/redoubt/internal/storage/replyset"
	"github.com/redoubtdb/redoubt/node/command"
	"github.com/redoubtdb/redoubt/wal"
)

func TestStoredRepliesAreNoChanges(t *testing.T) {
	var u wal.Unit
	u.Add(0, []byte("DEL"), []byte("k"))
	u.Add(0, []byte(command.EffectAgeReplies))
	command.LogReplies(&u, new(replyset.Journal).Write(new(replyset.Set), 1, []byte(":1\r\n"), nil))
	c, err := filter{}.change(unit{entry: new(wal.Entry), effects: u.Effects()}, nil)
	if err != nil || len(c.Effects) != 1 || string(c.Effects[0].Command[0]) != "DEL" {
		t.Errorf("got %+v, %v", c.Effects, err)
	}
}
