package cluster

import (
	"crypto/sha256"
	"testing"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

func TestFairLine_EveryNodeKnowsWhetherPasskeysMayComeInEarly(t *testing.T) {
	withLine(t, func(t *testing.T, r *testCluster) {
		f := func(want bool) {
			t.Helper()
			for i, n := range r.nodes {
				if l := n.Line(); !l.Closed || l.Passkeys != want {
					t.Fatalf("node %d: %+v, want Passkeys to be %v", i+1, l, want)
				}
			}
		}
		r.flows(10)
		time.Sleep(2 * time.Second)
		for range 60 {
			arrives(t, r.nodes[0], r.order().Payment)
		}
		f(true)
		r.flows(100) // more than the core has to spare
		time.Sleep(time.Second)
		f(false)
	})
}

func TestRefusedMeansNotCharged_NoOtherNodeIsSureAfterASignInThatConfirms(t *testing.T) {
	withLine(t, func(t *testing.T, r *testCluster) {
		x, key := r.order(), []byte("key")
		here, other := r.nodes[len(r.nodes)-1], r.nodes[1]
		submit := func(cmd *journal.Command) journal.Result {
			t.Helper()
			got, err := here.Submit(cmd, time.Now().Add(time.Second))
			if err != nil || got.Verdict != journal.Done {
				t.Fatalf("%T: %v, %v", cmd.Body, got.Verdict, err)
			}
			return got
		}
		submit(&journal.Command{Body: &command.Command_PutPasskey{PutPasskey: &command.PutPasskey{
			Customer: uint64(x.Customer), SessionEpoch: uint64(x.SessionEpoch), Subject: make([]byte, 16), Credential: key, PublicKey: key, Name: "Telephone",
			Proof: &command.Proof{Factor: command.Factor_FACTOR_TOTP, Step: x.Proof.Step},
		}}})
		if !other.Unconfirmed(x.Payment, 0) {
			t.Fatal("nothing is certain before")
		}
		checked := sha256.Sum256(key)
		x.SessionEpoch = submit(&journal.Command{Body: &command.Command_SignInByPasskey{SignInByPasskey: &command.SignInByPasskey{
			Customer: uint64(x.Customer), Credential: key, Checked: checked[:], IssuedMs: int64(here.Now()), Subject: x.Payment[:],
		}}}).Access.Epoch
		if other.Unconfirmed(x.Payment, 0) {
			t.Error("another node is sure that no confirmation waits")
		}
		x.Proof = journal.Proof{Factor: command.Factor_FACTOR_PASSKEY, Credential: key}
		if got := r.confirmAt(len(r.nodes)-1, x); got.Payment.State != journal.StateSettled {
			t.Errorf("%v: %v", got.Verdict, got.Payment.State)
		}
	})
}
