package console

import (
	"fmt"
	"html"
	"path"
	"regexp"
	"strings"

	"github.com/redoubtdb/redoubt/control/health/condition"
)

const runbooksHead = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>Runbooks · Redoubt</title>
<link rel="icon" href="icon.svg">
<link rel="stylesheet" href="style.css">
<main class="runbooks">
<h1>Runbooks</h1>
<p class="muted">Replace CLUSTER and SERVER with the names in the condition.</p>
`

// runbooksPage renders the table of conditions. The console's links therefore fit the installed version, and work
// without access to the internet.
func runbooksPage() []byte {
	page := []byte(runbooksHead)
	for _, r := range condition.Rows() {
		_, anchor, _ := strings.Cut(r.Runbook(), "#")
		page = fmt.Appendf(page, `<section class="card" id="%s"><h2>%s</h2>`, anchor, r.Code)
		for _, l := range r.Levels {
			page = fmt.Appendf(page, `<p><span class="badge">%s</span> %s</p>`, l.Severity, markup(l.When))
		}
		page = fmt.Appendf(page, "<p><b>What the application sees:</b> %s</p><ol>", markup(r.Impact))
		for _, step := range r.Steps {
			page = fmt.Appendf(page, "<li>%s</li>", markup(step))
		}
		page = fmt.Appendf(page, "</ol><p>You are done when %s</p></section>\n", markup(r.Done))
	}
	return append(page, "</main>\n"...)
}

var inlineMarkdown = regexp.MustCompile("`([^`]+)`" + `|\*\*(.+?)\*\*|\[([^]]+)\]\(([^)]+)\)`)

// markup converts a row's Markdown to HTML. A link to another page becomes that page's path in the documentation.
func markup(text string) string {
	return convert(html.EscapeString(condition.Fill(text, "CLUSTER", "SERVER")))
}

func convert(escaped string) string {
	return inlineMarkdown.ReplaceAllStringFunc(escaped, func(span string) string {
		parts := inlineMarkdown.FindStringSubmatch(span)
		switch code, bold, label, target := parts[1], parts[2], parts[3], parts[4]; {
		case code != "":
			return "<code>" + code + "</code>"
		case bold != "":
			return "<b>" + convert(bold) + "</b>"
		case strings.HasPrefix(target, "#"), strings.HasPrefix(target, "https://"):
			return `<a href="` + target + `">` + convert(label) + "</a>"
		default:
			return convert(label) + " (" + path.Join(path.Dir(condition.RunbookPage), target) + ")"
		}
	})
}
