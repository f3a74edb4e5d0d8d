import HTTPSyntax
import ObjectAccess

/// Which rule, if any, a request has ended by.
extension APIExchange {
    /// The denial that the response stands for, with what a drive has refused. It is `nil` if the
    /// request has got over its denial, as one does that is shown a link's password form.
    var finalDenial: (Denial, Denial.Target?)? {
        guard let status, let denial = self.inferDenial(self.denial, behind: status) else {
            return nil
        }
        let target = self.authorization.refusedTarget
        switch denial {
        case .invisibleItem where status.rawValue >= 400, .partial(.invisibleItem):
            return target?.hidesNothing == false ? (denial, target) : nil
        case .revoked, .partial: return (denial, nil)
        case _ where (200..<400).contains(status.rawValue): return nil
        // A drive's refusal that follows from a disabled user says less than the revocation.
        case .role: return self.authorization.denial.map { ($0, nil) } ?? (denial, target)
        case _: return (denial, nil)
        }
    }

    /// Adds the denial of a 404, which no API has to set, if a drive may have hidden something.
    private func inferDenial(_ known: Denial?, behind status: Status) -> Denial? {
        let mayHide = status == .notFound && self.authorization.refusedTarget?.hidesNothing == false
        return known ?? (mayHide ? .invisibleItem : nil)
    }

    /// Notes an error that a successful response reports for one of its entries. The first one that
    /// is a denial is recorded.
    package func noteRefusedEntry(_ refusal: Refusal) {
        if case .partial? = self.denial { return }
        self.denial = self.inferDenial(refusal.denial, behind: refusal.status).map(Denial.partial)
    }

    /// Notes the error that ends a transfer or WebSocket after its response has begun.
    package func noteCut(by error: any Error) {
        let refusal = Refusal(of: error)
        let denial =
            self.authorization.denial ?? self.inferDenial(refusal.denial, behind: refusal.status)
        if case .revoked? = denial {
            self.denial = denial
        } else if let denial {
            self.denial = .revoked(denial)
        }
    }
}
