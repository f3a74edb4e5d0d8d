// Runs script steps from standard input on five of etcd's RawNodes, and prints their state after each.
// ComparedGroup.swift defines the steps, and ops/design/etcd.md numbers the intended differences.
package main

import (
	"bufio"
	"fmt"
	"io"
	"log"
	"math"
	"os"

	"go.etcd.io/etcd/raft"
	pb "go.etcd.io/etcd/raft/raftpb"
)

const nodeCount, electionTicks, heartbeatRounds = 5, 2000, 3

type node struct {
	*raft.RawNode
	*raft.MemoryStorage
	id, requestID            uint64
	members, snapshotMembers pb.ConfState
}

var (
	nodes   [nodeCount + 1]*node
	packets [][]pb.Message
	traffic []pb.Message
	events  string
	roles   = []string{"follower", "candidate", "leader", "pre-candidate"}
)

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

// A set of nodes is a bit mask, with node 1 as its lowest bit.
func mask(ids ...uint64) (set uint64) {
	for _, id := range ids {
		set |= 1 << (id - 1)
	}
	return set
}

func (n *node) InitialState() (pb.HardState, pb.ConfState, error) {
	state, _, err := n.MemoryStorage.InitialState()
	return state, n.snapshotMembers, err
}

func (n *node) restart(commit uint64) {
	state, members, err := n.InitialState()
	check(err)
	state.Commit, n.members = commit, members
	check(n.SetHardState(state))
	n.RawNode = must(raft.NewRawNode(&raft.Config{
		ID: n.id, Storage: n, ElectionTick: electionTicks, HeartbeatTick: 1, PreVote: true, CheckQuorum: true,
		MaxSizePerMsg: math.MaxUint64, MaxInflightMsgs: 256, DisableProposalForwarding: true,
		Logger: &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)},
	}))
}

func (n *node) leads() bool   { return n.BasicStatus().RaftState == raft.StateLeader }
func (n *node) isJoint() bool { return len(n.members.VotersOutgoing) > 0 }

func (n *node) entriesAfter(index uint64) []pb.Entry {
	if last := must(n.LastIndex()); index < last {
		return must(n.Entries(index+1, last+1, math.MaxUint64))
	}
	return nil
}

func (n *node) isChanging() bool {
	for _, entry := range n.entriesAfter(n.BasicStatus().Commit) {
		if entry.Type == pb.EntryConfChangeV2 {
			return true
		}
	}
	return false
}

// Difference 4.
func (n *node) mayChange() bool {
	status := n.BasicStatus()
	return n.leads() && status.LeadTransferee == 0 && must(n.Term(status.Commit)) == status.Term && !n.isChanging()
}

func (n *node) change(voters, learners uint64) {
	var change pb.ConfChangeV2
	if voters != mask(n.members.Voters...) {
		change.Transition = pb.ConfChangeTransitionJointExplicit
	}
	changed := (voters ^ mask(n.members.Voters...)) | (learners ^ mask(n.members.Learners...))
	for id := uint64(1); id <= nodeCount; id++ {
		kind := pb.ConfChangeRemoveNode
		if voters&mask(id) != 0 {
			kind = pb.ConfChangeAddNode
		} else if learners&mask(id) != 0 {
			kind = pb.ConfChangeAddLearnerNode
		}
		if changed&mask(id) != 0 {
			change.Changes = append(change.Changes, pb.ConfChangeSingle{Type: kind, NodeID: id})
		}
	}
	check(n.ProposeConfChange(change))
}

// Persists, applies and sends until the node is idle.
func (n *node) settle() {
	for n.HasReady() {
		ready := n.Ready()
		if !raft.IsEmptySnap(ready.Snapshot) {
			check(n.ApplySnapshot(ready.Snapshot))
			n.members = ready.Snapshot.Metadata.ConfState
			n.snapshotMembers = n.members
		}
		if !raft.IsEmptyHardState(ready.HardState) {
			check(n.SetHardState(ready.HardState))
		}
		check(n.Append(ready.Entries))
		for _, entry := range ready.CommittedEntries {
			if entry.Type == pb.EntryConfChangeV2 {
				var change pb.ConfChangeV2
				check(change.Unmarshal(entry.Data))
				n.members = *n.ApplyConfChange(change)
			}
		}
		for _, m := range ready.Messages {
			switch m.Type {
			case pb.MsgPreVote, pb.MsgPreVoteResp, pb.MsgVote, pb.MsgVoteResp:
				events += fmt.Sprintf(" #%d:%d>%d", len(packets), m.From, m.To)
				packets = append(packets, []pb.Message{m})
			default:
				traffic = append(traffic, m)
			}
		}
		for _, read := range ready.ReadStates {
			if string(read.RequestCtx) == fmt.Sprint(n.BasicStatus().Term, n.requestID) { // Difference 8.
				events += fmt.Sprintf(" read=%d", read.Index)
			}
		}
		n.Advance(ready)
		if n.isJoint() && n.mayChange() {
			check(n.ProposeConfChange(pb.ConfChangeV2{}))
		} else if n.leads() && !n.isJoint() && mask(n.members.Voters...)&mask(n.id) == 0 {
			n.restart(n.BasicStatus().Commit) // Difference 5.
		}
	}
}

func deliver(m pb.Message) {
	m.Entries = append([]pb.Entry(nil), m.Entries...) // The receiver keeps the slice.
	if err := nodes[m.To].Step(m); err != raft.ErrStepPeerNotFound {
		check(err)
	}
	nodes[m.To].settle()
}

func (n *node) replicate(peer, last, acknowledged uint64, isTransfer bool) {
	isLinked := func() bool { _, found := n.Status().Progress[peer]; return found }
	var delivered, delayed []pb.Message
	for round := 0; round < heartbeatRounds && isLinked(); round++ {
		n.ReportSnapshot(peer, raft.SnapshotFailure) // Otherwise it waits for a lost snapshot forever.
		n.Tick()
		for n.settle(); len(traffic) > 0 && isLinked(); traffic = traffic[1:] {
			m := traffic[0]
			for len(m.Entries) > 0 && m.Entries[len(m.Entries)-1].Index > last {
				m.Entries = m.Entries[:len(m.Entries)-1]
			}
			switch {
			case m.To != peer && m.To != n.id, m.Type == pb.MsgTimeoutNow && !isTransfer:
			case m.Type == pb.MsgTimeoutNow, m.Type == pb.MsgAppResp && !m.Reject && m.Index > acknowledged:
				delayed = append(delayed, m)
			default:
				delivered = append(delivered, m)
				deliver(m)
			}
		}
	}
	events += fmt.Sprintf(" #%d", len(packets))
	packets = append(packets, append(delivered, delayed...))
}

func (n *node) run(verb string, a, b, c uint64) {
	switch verb {
	case "expire", "timeout":
		for i := 0; i < 2*electionTicks; i++ {
			n.TickQuiesced()
		}
		if verb == "timeout" {
			n.Tick()
		}
	case "propose":
		if !n.isJoint() || !n.isChanging() { // Difference 4.
			_ = n.Propose([]byte(fmt.Sprint(a))) // The log shows a refusal.
		}
	case "read":
		n.requestID = a
		n.ReadIndex([]byte(fmt.Sprint(n.BasicStatus().Term, n.requestID)))
	case "change":
		if n.mayChange() && !n.isJoint() {
			n.change(a, b)
		}
	case "replicate":
		n.replicate(a, b, c, false)
	case "transfer":
		n.TransferLeader(a)
		n.replicate(a, math.MaxUint64, math.MaxUint64, true)
	case "compact":
		n.snapshotMembers = must(n.CreateSnapshot(a, &n.members, nil)).Metadata.ConfState
		check(n.Compact(a))
	case "restart":
		n.restart(a)
	default:
		panic(verb)
	}
	n.settle()
}

func (n *node) String() string {
	s, m, start := n.BasicStatus(), n.members, must(n.FirstIndex())-1
	text := fmt.Sprintf("%d %s term=%d vote=%d leader=%d commit=%d members=%d,%d,%d log=%d/%d",
		n.id, roles[s.RaftState], s.Term, s.Vote, s.Lead, s.Commit,
		mask(m.Voters...), mask(m.VotersOutgoing...), mask(m.Learners...)|mask(m.LearnersNext...),
		must(n.Term(start)), start)
	for _, entry := range n.entriesAfter(start) {
		if entry.Type == pb.EntryConfChangeV2 {
			entry.Data = []byte("change")
		}
		text += fmt.Sprintf(" %d:%s", entry.Term, entry.Data)
	}
	return text
}

func main() {
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); traffic, events = nil, "" {
		var verb string
		var subject, a, b, c uint64
		_, _ = fmt.Sscan(lines.Text(), &verb, &subject, &a, &b, &c) // Most steps have fewer numbers.
		switch verb {
		case "start":
			packets = nil
			ids := []uint64{1, 2, 3, 4, 5}
			for _, id := range ids {
				members := pb.ConfState{Voters: ids[:subject]}
				nodes[id] = &node{id: id, MemoryStorage: raft.NewMemoryStorage(), snapshotMembers: members}
				nodes[id].restart(0)
			}
		case "deliver":
			for _, m := range packets[subject] {
				deliver(m)
			}
		default:
			nodes[subject].run(verb, a, b, c)
		}
		for _, n := range nodes[1:] {
			events += "|" + n.String()
		}
		fmt.Println(events)
	}
}
