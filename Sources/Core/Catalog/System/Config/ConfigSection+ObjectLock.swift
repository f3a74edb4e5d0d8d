extension ConfigSection {
    public static let objectLock = ConfigSection(
        "object_lock", title: "Object lock",
        help: "Locked objects in S3 buckets keep their space, because not even administrators "
            + "can delete them. Existing locks stay when these settings change.",
        fields: [
            ConfigField(
                "allow", .flag, label: "Allow new buckets with object lock", defaultValue: "off"),
            ConfigField(
                "max_retention", .days(1...36_500), label: "Longest retention",
                defaultValue: "365"),
        ])
}
