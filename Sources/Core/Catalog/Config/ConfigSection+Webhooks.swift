extension ConfigSection {
    public static let webhooks = ConfigSection(
        "webhooks", title: "Webhooks",
        help: "Users can have the changes in folders that they can read sent to other servers.",
        fields: [
            ConfigField(
                "enabled", .flag, label: "Allow webhooks",
                help: "While this is off, none can be added, and the existing ones send nothing.",
                defaultValue: "on")
        ],
        testHelp: "Lists the webhooks whose messages don't arrive.")
}
