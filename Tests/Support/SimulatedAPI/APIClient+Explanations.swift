import APIDocuments
import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives
import Simulation

extension APIClient {
    /// Returns the operator's answer to a question, which is written like a URL's query.
    package func operatorAnswer(_ query: String) async throws -> AccessExplanationDocument {
        let pairs = query.split(separator: "&").map { $0.split(separator: "=").map(String.init) }
        let question = try AccessQuestion { name in pairs.first { $0[0] == name }?[1] }
        let testbed = self.testbed
        return try await testbed.retry {
            await $0.withAccess(on: testbed[0]) { access, _, deadline in
                try await AccessExplainer(
                    forOperatorOf: access.metadata.cluster, in: access.environment
                ).answer(question, deadline: deadline)
            }
        }
    }
}
