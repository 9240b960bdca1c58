package golden

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/redis/go-redis/v9"
)

// Question is a command for one database.
type Question struct {
	DB   int
	Args []string
}

// Exchange is a question and what was answered, as text.
type Exchange struct {
	Question
	Answer string
}

// String is the question as ParseQuestion reads it: words, quoted as in Go where they
// have to be.
func (q Question) String() string {
	words := make([]string, len(q.Args))
	for i, arg := range q.Args {
		words[i] = word(arg)
	}
	return fmt.Sprintf("[%d] %s", q.DB, strings.Join(words, " "))
}

func word(s string) string {
	quoted := strconv.QuoteToASCII(s)
	if s == "" || strings.Contains(s, " ") || quoted != `"`+s+`"` {
		return quoted
	}
	return s
}

// ParseQuestion reads a line such as `[3] set greeting "hello world"`.
func ParseQuestion(line string) (q Question, err error) {
	db, rest, ok := strings.Cut(strings.TrimPrefix(line, "["), "] ")
	if q.DB, err = strconv.Atoi(db); !ok || err != nil {
		return q, fmt.Errorf("no database in front of %q", line)
	}
	for rest = strings.TrimLeft(rest, " "); rest != ""; rest = strings.TrimLeft(rest, " ") {
		arg, after, _ := strings.Cut(rest, " ")
		if quoted, err := strconv.QuotedPrefix(rest); err == nil {
			after = rest[len(quoted):]
			if arg, err = strconv.Unquote(quoted); err != nil {
				return q, fmt.Errorf("%w in %q", err, line)
			}
		}
		q.Args, rest = append(q.Args, arg), after
	}
	return q, nil
}

// FormatTranscript writes exchanges as ParseTranscript reads them: each question on a
// line of its own, its answer indented below.
func FormatTranscript(all []Exchange) string {
	var b strings.Builder
	for _, x := range all {
		fmt.Fprintf(&b, "%v\n    %s\n", x.Question, strings.ReplaceAll(x.Answer, "\n", "\n    "))
	}
	return b.String()
}

// ParseTranscript reads what FormatTranscript writes.
func ParseTranscript(text string) (all []Exchange, err error) {
	for line := range strings.Lines(text) {
		line = strings.TrimSuffix(line, "\n")
		answer, indented := strings.CutPrefix(line, "    ")
		if !indented {
			q, err := ParseQuestion(line)
			if err != nil {
				return nil, err
			}
			all = append(all, Exchange{Question: q})
			continue
		}
		if len(all) == 0 {
			return nil, fmt.Errorf("an answer without a question: %q", line)
		}
		last := &all[len(all)-1]
		if last.Answer != "" {
			last.Answer += "\n"
		}
		last.Answer += answer
	}
	return all, nil
}

// Databases has a client for each database of one server.
type Databases func(db int) *redis.Client

// Ask asks the questions in turn. An error is of the connection; what the server refuses
// is an answer.
func (d Databases) Ask(ctx context.Context, questions []Question) ([]Exchange, error) {
	all := make([]Exchange, len(questions))
	for i, q := range questions {
		args := make([]any, len(q.Args))
		for i, arg := range q.Args {
			args[i] = arg
		}
		reply, err := d(q.DB).Do(ctx, args...).Result()
		var refused redis.Error
		switch {
		case errors.Is(err, redis.Nil):
			reply = nil
		case errors.As(err, &refused):
			reply = refused
		case err != nil:
			return nil, fmt.Errorf("%.80v: %w", q, err)
		}
		all[i] = Exchange{q, answer(q.Args[0], reply)}
	}
	return all, nil
}

// unordered are commands whose answers have the order of a hash table, and how many
// elements of these belong together.
var unordered = map[string]int{"smembers": 1, "keys": 1, "hgetall": 2}

// longAnswer is the size from which an answer is kept as its checksum.
const longAnswer = 4 << 10

// answer is a reply as text, the same for the same data.
func answer(command string, reply any) string {
	if elements, ok := reply.([]any); ok {
		if n := unordered[strings.ToLower(command)]; n > 0 {
			groups := slices.Collect(slices.Chunk(elements, n))
			slices.SortFunc(groups, func(a, b []any) int { return strings.Compare(fmt.Sprint(a[0]), fmt.Sprint(b[0])) })
			reply = slices.Concat(groups...)
		}
	}
	text := render(reply)
	if len(text) > longAnswer {
		return fmt.Sprintf("%d bytes, SHA-256 %x, which begin with %s", len(text), sha256.Sum256([]byte(text)), strings.ReplaceAll(text[:80], "\n", " "))
	}
	return text
}

// render writes a reply as redis-cli does, or nearly.
func render(reply any) string {
	switch v := reply.(type) {
	case nil:
		return "(nil)"
	case error:
		return "(error) " + v.Error()
	case string:
		return strconv.QuoteToASCII(v)
	case []any:
		if len(v) == 0 {
			return "(empty)"
		}
		lines := make([]string, len(v))
		for i, e := range v {
			number := strconv.Itoa(i+1) + ") "
			lines[i] = number + strings.ReplaceAll(render(e), "\n", "\n"+strings.Repeat(" ", len(number)))
		}
		return strings.Join(lines, "\n")
	}
	return fmt.Sprintf("(%T) %[1]v", reply)
}
