package condition

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/internal/text/bytesize"
)

const day = 24 * time.Hour

// Fill names the cluster and the machine in one of a row's texts.
func Fill(text, cluster, machine string) string {
	return strings.NewReplacer("{cluster}", cluster, "{machine}", machine).Replace(text)
}

var shellCommand = regexp.MustCompile(`^(redoubt|redis-cli|systemctl|journalctl|timedatectl|chronyc|openssl|df|du|ss) `)

// Commands returns the shell commands in some of a row's texts, in order.
func Commands(texts ...string) (commands []string) {
	for _, text := range texts {
		for i, span := range strings.Split(text, "`") {
			if i%2 == 1 && shellCommand.MatchString(span) {
				commands = append(commands, span)
			}
		}
	}
	return commands
}

// Span formats a threshold for a sentence, as in "30 s" or "14 days".
func Span(d time.Duration) string {
	for _, unit := range []struct {
		length time.Duration
		name   string
	}{{day, "day"}, {time.Hour, "hour"}, {time.Minute, "minute"}} {
		if d == unit.length {
			return "1 " + unit.name
		} else if d > 0 && d%unit.length == 0 {
			return fmt.Sprintf("%d %ss", d/unit.length, unit.name)
		}
	}
	if d < time.Second {
		return fmt.Sprintf("%d ms", d.Milliseconds())
	}
	return fmt.Sprintf("%g s", d.Seconds())
}

func size(n int64) string { return bytesize.Size(n).Human() }

func percent(n int) string { return fmt.Sprint(n, "%") }
