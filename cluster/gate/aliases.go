package gate

import (
	"time"

	"netbank/internal/waiting/pacing"
)

// The waiting room's pacing. `go doc netbank/internal/waiting/pacing` shows the fields and methods.
type (
	Room         = pacing.Room         // decides when new customers have to wait, and how many of them are called
	RoomSnapshot = pacing.RoomSnapshot // the state of a Room, for metrics and consoles
	FlowCost     = pacing.FlowCost     // what the steps of a customer's flow cost in the core
	Load         = pacing.Load         // a Gate's state, as a Room is told it
	CoreProfile  = pacing.CoreProfile  // what a Room has learned, for that of the next leader
	Steps        = pacing.Steps        // what else can slow the line, besides the core
	Step         = pacing.Step         // password checks or text messages
	Provider     = pacing.Provider     // the bank's identity provider
	Pace         = pacing.Pace         // how fast the line is expected to move
	Group        = pacing.Group        // people in line who have come one after the other
	Turn         = pacing.Turn         // when a place in line will probably be called
	Backlog      = pacing.Backlog      // the accepted payments that wait for the core, as a Room is told of them
	Forecast     = pacing.Forecast     // how long they wait at most
)

// Limits of a Room.
const (
	RedirectShareMin = pacing.RedirectShareMin // the lowest redirect share, and that of a new Room
	RedirectShareMax = pacing.RedirectShareMax // the highest redirect share
	GroupsMax        = pacing.GroupsMax        // the most Groups into which a line is divided
	WaitKnownMax     = pacing.WaitKnownMax     // the longest wait that customers are shown
)

// DoorMax was the longest time for which a called customer could be kept out.
//
// Deprecated: a called customer comes in at once.
const DoorMax = 30 * time.Second

// NewRoom returns an open room with the lowest redirect share.
func NewRoom(cost FlowCost) *Room { return pacing.NewRoom(cost) }
