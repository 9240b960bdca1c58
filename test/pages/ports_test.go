package pages

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// ports maps each port that a page may use to a free one.
type ports map[string]string

func freePorts(t *testing.T) ports {
	p := ports{}
	for first, count := range map[int]int{6379: 2, 6400: 2, 6500: 60, 7000: 2, 7379: 2, 8443: 1, 9000: 1, 9121: 1, 26379: 2} {
		free := testenv.FreePorts(t, count)
		for i := range count {
			p[strconv.Itoa(first+i)] = strconv.Itoa(free + i)
		}
	}
	return p
}

var (
	portLike    = regexp.MustCompile(`(-r |seq )?\b[1-9]\d{3,4}\b`) // redis-cli -r and seq take a count
	redisTool   = regexp.MustCompile(`redis-(cli|benchmark|server)\b( -p \d| -u redis://\$\(redoubt )?`)
	unsupported = regexp.MustCompile(`\b(pkill|killall|while|until)\b| -h `)
)

func (p ports) replace(text string) string {
	return portLike.ReplaceAllStringFunc(text, func(number string) string {
		if free, ok := p[number]; ok {
			return free
		}
		return number
	})
}

// check refuses an example that could reach a server that the test did not start, or loop forever.
func (p ports) check(e example) error {
	if found := unsupported.FindString(e.code); found != "" {
		return fmt.Errorf("an example must not use %q", found)
	}
	numbers := portLike.FindAllString(e.code, -1)
	for _, number := range numbers {
		if p[number] == "" && !strings.Contains(number, " ") {
			return fmt.Errorf("port %s has no replacement; add it to freePorts", number)
		}
	}
	if e.language != "sh" && len(numbers) == 0 {
		return fmt.Errorf("the %s example names no port", e.language)
	}
	for _, m := range redisTool.FindAllStringSubmatch(e.code, -1) {
		if m[2] == "" {
			return fmt.Errorf("%s must be followed by its port", m[0])
		}
	}
	return nil
}

func TestUnsafeExamplesAreRefused(t *testing.T) {
	p := ports{"6400": "20000"}
	if err := p.check(example{language: "sh", code: "redis-cli -p 6400 -r 1000 ping"}); err != nil {
		t.Error(err)
	}
	for _, e := range []example{
		{language: "sh", code: "redis-cli ping"},
		{language: "sh", code: "redis-cli -p 6399 ping"},
		{language: "sh", code: "redis-cli -p 6400 -h example.com ping"},
		{language: "sh", code: "until redis-cli -p 6400 ping; do sleep 1; done"},
		{language: "sh", code: "pkill redoubt"},
		{language: "python", code: "redis.Redis().ping()"},
	} {
		if p.check(e) == nil {
			t.Errorf("accepted %q", e.code)
		}
	}
}
