// Package webhook is the form in which an installation notifies a webhook, and the request that carries it.
//
// Every [Message] is one POST of JSON, signed by package hooksign. Its text is for chat tools, and the other fields
// are for programs. Package notify decides what is sent, and when.
//
// # Guarantees
//
//   - No error contains any part of the URL, which is a secret, or of the receiver's response, which may repeat it.
//   - A redirect is not followed.
//   - Text that a user may have chosen appears in [Message.Text] only as inline code, without the characters with which
//     chat tools mention people or leave that code.
package webhook

import (
	"fmt"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/text/printable"
)

// Type says why a message was sent.
type Type string

// The types of messages.
const (
	Changes   Type = "changes"
	Heartbeat Type = "heartbeat"
	Test      Type = "test"
)

// Message is the body of a request. Receivers rely on the names of its fields.
type Message struct {
	ID           string        `json:"id"` // the same in each attempt
	Type         Type          `json:"type"`
	Time         time.Time     `json:"time"`
	Installation string        `json:"installation"` // its store
	Server       string        `json:"server"`       // that has created the message
	Health       wire.Severity `json:"health"`
	Changes      []Change      `json:"changes"`
	// Dropped counts the messages that were given up since the last message that has reported some.
	Dropped int `json:"dropped"`
}

// Kind says what has changed.
type Kind string

// The kinds of changes.
const (
	Raised  Kind = "raised" // a condition has begun, or has another severity
	Cleared Kind = "cleared"
	Event   Kind = "event"
)

// Info is the severity of an event that is no warning.
const Info wire.Severity = "info"

// Change is a change of a condition, or an event.
type Change struct {
	Kind     Kind          `json:"kind"`
	Code     string        `json:"code"` // of an event, its reason
	Severity wire.Severity `json:"severity"`
	Cluster  string        `json:"cluster,omitempty"`
	Machine  string        `json:"machine,omitempty"`
	Part     string        `json:"part,omitempty"`
	Resource string        `json:"resource,omitempty"` // only of an event
	Since    time.Time     `json:"since"`
	Message  string        `json:"message"`
	Advice   string        `json:"advice,omitempty"`
	Runbook  string        `json:"runbook,omitempty"`
}

// Chat tools refuse or cut long texts.
const (
	maxLines     = 8
	maxLineRunes = 300
)

// Text returns the message for people. It is sent as the field "text".
func (m Message) Text() string {
	title := fmt.Sprintf("Health of Redoubt at %s: %s.", quote(m.Installation), m.Health)
	switch m.Type {
	case Heartbeat:
		title = "Heartbeat. " + title
	case Test:
		title = "Test from server " + quote(m.Server) + ". " + title
	}

	lines := []string{title}
	for _, c := range m.Changes[:min(len(m.Changes), maxLines)] {
		lines = append(lines, c.line())
	}
	if more := len(m.Changes) - maxLines; more > 0 {
		lines = append(lines, fmt.Sprintf("Further changes: %d. See `redoubt status` and `redoubt event ls`.", more))
	}
	if m.Dropped > 0 {
		lines = append(lines, fmt.Sprintf("Earlier messages that were not delivered: %d. See `redoubt status` and `redoubt event ls`.", m.Dropped))
	}
	return strings.Join(lines, "\n")
}

// line quotes all but the code and the severity, which are constants of the program.
func (c Change) line() string {
	label := strings.ToUpper(string(c.Severity))
	if c.Kind == Cleared {
		label = "CLEARED"
	}

	// A machine's conditions name it in their message, but a cluster's do not.
	text := c.Message
	if c.Cluster != "" {
		text = c.Cluster + ": " + text
	} else if c.Resource != "" {
		text = c.Resource + ": " + text
	}
	return fmt.Sprintf("%s %s: %s", label, c.Code, quote(text))
}

// lookalikes replace the characters that act even within inline code, or end it. No way of escaping them works in all
// chat tools.
var lookalikes = strings.NewReplacer("`", "'", "<", "‹", ">", "›", "@", "＠", "&", "＆", `\`, "＼")

// quote returns text as inline code on one line.
func quote(text string) string {
	return "`" + lookalikes.Replace(Clip(printable.Line(text), maxLineRunes)) + "`"
}

// Clip shortens a text to at most limit characters.
func Clip(text string, limit int) string {
	runes := []rune(text)
	if len(runes) <= limit {
		return text
	}
	return string(runes[:limit-1]) + "…"
}
