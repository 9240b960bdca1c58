package health

import (
	"regexp"
	"strings"
)

var (
	// requestDetails is what the S3 client adds to an error. Its status is 0 if there was no response.
	requestDetails = regexp.MustCompile(`https response error StatusCode: 0, |(RequestID|HostID): [^ ,]*, `)
	lineBreaks     = strings.NewReplacer(".\n", ". ", ":\n", ": ", "\n", ": ")
	// editKeysHint tells the operator to edit a file that a server writes itself.
	editKeysHint = regexp.MustCompile(` \(the credentials are from \S+/aws-credentials: [^)]*\)`)
)

// Summarize returns the text of an error on one line, without the IDs of single requests.
func Summarize(text string) string {
	return requestDetails.ReplaceAllString(lineBreaks.Replace(strings.TrimSpace(text)), "")
}

// summarize also drops a hint that would contradict the condition's advice.
func (s subject) summarize(message string) string {
	if !s.serverless {
		message = editKeysHint.ReplaceAllString(message, "")
	}
	return Summarize(message)
}
