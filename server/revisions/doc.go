// Package revisions changes the settings and secrets that all servers share (home.Amendments).
//
// They change in numbered revisions. Every running server first tries the change ([Preflight]). One supervisor then
// claims the number in the bucket ([Writer]) and saves the revision, and the others fetch it from a machine that has it
// ([Follower]). The operator's command restarts what cannot reload it. A rotation takes its next step only once every
// machine runs with the previous one.
//
// Nothing here saves a revision. The supervisor does that, under its lock.
package revisions
