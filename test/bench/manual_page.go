package main

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

const (
	sectionStart = "\n## "
	blockEnd     = "<!-- end -->"
)

// A generatedBlock of a page has a section of the report, or the first columns of some rows of its table:
//
//	<!-- bench: As installed -->
//	<!-- bench: As installed; 5 columns of REGEXP -->
var generatedBlock = regexp.MustCompile(`(<!-- bench: ([^;\n]+?)(?:; (\d+) columns of (.+?))? -->\n)(?s:.*?)` + blockEnd)

// fillPage replaces the generated blocks of a page.
func fillPage(page, report string) (filled string, failed error) {
	if len(generatedBlock.FindAllString(page, -1)) != strings.Count(page, "<!-- bench") {
		return "", errors.New("a block is malformed, or lacks " + blockEnd)
	}
	sections := map[string]string{}
	for _, section := range strings.Split(report, sectionStart)[1:] {
		title, body, _ := strings.Cut(section, "\n")
		body, _, _ = strings.Cut(body, "\n# ") // the header of an appended report
		sections[title] = strings.TrimSpace(body)
	}
	filled = generatedBlock.ReplaceAllStringFunc(page, func(block string) string {
		m := generatedBlock.FindStringSubmatch(block)
		marker, title, rows := m[1], m[2], m[4]
		text := sections[title]
		var err error
		if text == "" {
			err = errors.New("the report has no such section")
		} else if columns, _ := strconv.Atoi(m[3]); columns > 0 {
			text, err = excerpt(text, columns, rows)
		}
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("%s: %w", title, err))
		}
		return marker + "\n" + text + "\n\n" + blockEnd
	})
	return filled, failed
}

// excerpt returns the head of a section's table, and the rows that match.
func excerpt(section string, columns int, rows string) (string, error) {
	const head = 2
	wanted, err := regexp.Compile(rows)
	if err != nil {
		return "", err
	}
	var kept []string
	for line := range strings.SplitSeq(section, "\n") {
		if cells := strings.SplitAfter(line, "|"); len(cells) > columns+1 && (len(kept) < head || wanted.MatchString(line)) {
			kept = append(kept, strings.Join(cells[:columns+1], ""))
		}
	}
	if len(kept) <= head {
		return "", fmt.Errorf("no row of %d columns matches %s", columns, rows)
	}
	return strings.Join(kept, "\n"), nil
}
